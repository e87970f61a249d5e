# Completion of lockstep for bash 4 and newer:  source <(lockstep completion bash)
_lockstep() {
  local typed path word line from prefix
  read -r -a typed <<< "${COMP_LINE:0:COMP_POINT}"
  # A blank before the cursor begins another word.
  [[ ${COMP_LINE:0:COMP_POINT} == *[[:space:]] ]] && typed+=('')
  word=${typed[-1]}
  # Bash completes the text after the last of its own word breaks.
  prefix=''
  [[ $word == *[:=]* && $COMP_WORDBREAKS == *:* ]] && prefix=${word%"${word##*[:=]}"}
  COMPREPLY=()
  # The main flags come first. Bash 4.4 and newer can keep that order.
  compopt -o nosort 2> /dev/null
  {
    read -r from
    while IFS=$'\t' read -r line _; do COMPREPLY+=("${line#"$prefix"}"); done
  } < <("${typed[0]}" __complete "${typed[@]:1}" 2> /dev/null)
  if [[ ${COMPREPLY[*]} == *[:=] ]]; then compopt -o nospace; fi
  if [[ $from == [0-9]* ]]; then
    compopt -o filenames
    while IFS= read -r path; do COMPREPLY+=("$path"); done < <(compgen -f -- "${word:from}")
  fi
}
complete -F _lockstep lockstep
