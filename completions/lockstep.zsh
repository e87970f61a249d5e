#compdef lockstep
# Completion of lockstep for zsh:  source <(lockstep completion zsh)
_lockstep() {
  local from line
  local -a answer replies shown open
  answer=("${(@f)$("${words[1]}" __complete "${(@)words[2,CURRENT-1]}" "$PREFIX" 2> /dev/null)}")
  from=$answer[1]
  for line in "${(@)answer[2,-1]}"; do
    [[ -z $line ]] && continue
    # No space follows a word with such an ending.
    if [[ ${line%%$'\t'*} == *[:=] ]]; then
      open+=("${line%%$'\t'*}")
    else
      replies+=("${line%%$'\t'*}")
      shown+=("${(r:32:)${line%%$'\t'*}} ${line#*$'\t'}")
    fi
  done
  (( $#open )) && compadd -S '' -a open
  (( $#replies )) && compadd -l -V lockstep -d shown -a replies
  if [[ $from == <-> ]]; then
    compset -p $from
    _files
  fi
}
if [[ ${funcstack[1]} == _lockstep ]]; then _lockstep "$@"; else compdef _lockstep lockstep; fi
