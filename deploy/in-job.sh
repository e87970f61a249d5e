#!/usr/bin/env bash
# Runs one lockstep command as the daily job would: with its role, network, files and limits.
# It prints the command's output when that has ended, and exits with its code. Ctrl-C doesn't stop the command.
# It exits with 125 if it has no such code. The command may then have run, or still be running.
set -euo pipefail
export AWS_PAGER=''

# The exit codes of aws and jq would look like lockstep's.
code=''
trap 'exit "${code:-125}"' EXIT

as_json() { for word; do jq --null-input --arg word "$word" '$word'; done | jq --slurp --compact-output .; }

in_ecs() {
  local stack cluster started task state
  stack=$(aws cloudformation describe-stacks --stack-name "${STACK:-lockstep}" --query 'Stacks[0]' --output json |
    jq '[(.Parameters[] | {(.ParameterKey): .ParameterValue}), (.Outputs[] | {(.OutputKey): .OutputValue})] | add')
  value() { jq --raw-output ".$1" <<< "$stack"; }
  cluster=$(value Cluster)
  started=$(aws ecs run-task --cluster "$cluster" --task-definition "$(value RotateTask)" --launch-type FARGATE \
    --network-configuration "awsvpcConfiguration={subnets=[$(value Subnets)],securityGroups=[$(value SecurityGroup)]}" \
    --overrides "{\"containerOverrides\": [{\"name\": \"lockstep\", \"command\": $(as_json "$@")}]}" --output json)
  task=$(jq --raw-output '.tasks[0].taskArn // error(.failures | tostring)' <<< "$started")
  echo "Waiting for $task" >&2
  # `aws ecs wait` gives up after ten minutes, and a rotation can take hours. ECS may not list a new task at once.
  while sleep 6; do
    state=$(aws ecs describe-tasks --cluster "$cluster" --tasks "$task" --output json | jq '.tasks[0] // error(.failures | tostring)')
    if [ "$(jq --raw-output .lastStatus <<< "$state")" = STOPPED ]; then break; fi
  done
  # GuardDuty may add a container.
  code=$(jq '(.containers[]? | select(.name == "lockstep").exitCode) // error(.stoppedReason)' <<< "$state")
  aws logs filter-log-events --log-group-name "$(value LogGroup)" --log-stream-names "rotate/lockstep/${task##*/}" \
    --query 'events[].[message]' --output text
}

in_kubernetes() {
  local pod
  # Kubernetes expands $(NAME) in arguments, and turns $$ into $.
  pod=$(kubectl get cronjob lockstep-rotate --output json |
    jq --argjson args "$(as_json "$@" | sed 's/[$]/&&/g')" '.spec.jobTemplate.spec as $job
      | $job.template + {apiVersion: "v1", kind: "Pod"} | .metadata.generateName = "lockstep-once-"
      | .spec.activeDeadlineSeconds = $job.activeDeadlineSeconds | .spec.containers[0].args = $args' |
    kubectl create --filename - --output name)
  echo "Waiting for $pod. If it doesn't start, run: kubectl describe $pod" >&2
  while [ -z "$code" ]; do
    sleep 2
    code=$(kubectl get "$pod" --output json | jq '.status | (.containerStatuses[]? | select(.name == "lockstep").state.terminated.exitCode)
      // (select(.phase == "Failed") | error(.message // .reason // .phase))')
  done
  kubectl logs "$pod" --container lockstep
  kubectl delete "$pod" >&2
}

# A copy of the unit, so that the timer and the alerts don't see this run.
in_systemd() {
  local unit="lockstep-once-$$.service" words result
  words=$(as_json "$@" | jq --raw-output 'map(tojson) | join(" ")' | sed 's/[%$]/&&/g')
  # A drop-in that only root can read may have a secret.
  umask 077
  {
    systemctl cat lockstep-rotate.service | sed -E '/^On(Failure|Success)=/d'
    printf '\n[Service]\nExecStart=\nExecStart=/usr/bin/env lockstep %s\n' "$words"
  } > "/run/systemd/system/$unit"
  systemctl daemon-reload
  if systemctl start "$unit"; then
    code=0
  else
    result=$(systemctl show --property Result --value "$unit")
    echo "$unit failed: $result" >&2
    # With another result, the status may be the number of a signal. It's 0 if the command never ran.
    if [ "$result" = exit-code ]; then code=$(systemctl show --property ExecMainStatus --value "$unit" | sed '/^0$/d'); fi
    systemctl reset-failed "$unit" || true
  fi
  rm "/run/systemd/system/$unit"
  journalctl --sync
  journalctl --boot --unit "$unit" --output cat --no-pager
}

if [[ $# -lt 3 || ! $1 =~ ^(ecs|kubernetes|systemd)$ || $2 != lockstep ]]; then
  echo "Usage: $0 ecs|kubernetes|systemd lockstep COMMAND..." >&2
  code=2
  exit
fi
"in_$1" "${@:3}"
