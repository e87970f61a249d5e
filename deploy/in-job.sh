#!/usr/bin/env bash
# Runs one lockstep command as the daily job would: with its role, network, files and limits.
# It prints the command's output when that has ended, and exits with its code. Ctrl-C doesn't stop the command.
set -euo pipefail

as_json() { printf '%s\n' "$@" | jq --raw-input . | jq --slurp --compact-output .; }

in_ecs() {
  local stack cluster started task code
  stack=$(aws cloudformation describe-stacks --stack-name "${STACK:-lockstep}" --query 'Stacks[0]' --output json |
    jq '[(.Parameters[] | {(.ParameterKey): .ParameterValue}), (.Outputs[] | {(.OutputKey): .OutputValue})] | add')
  value() { jq --raw-output ".$1" <<< "$stack"; }
  cluster=$(value Cluster)
  started=$(aws ecs run-task --cluster "$cluster" --task-definition "$(value RotateTask)" --launch-type FARGATE \
    --network-configuration "awsvpcConfiguration={subnets=[$(value Subnets)],securityGroups=[$(value SecurityGroup)]}" \
    --overrides "{\"containerOverrides\": [{\"name\": \"lockstep\", \"command\": $(as_json "$@")}]}" --output json)
  task=$(jq --raw-output '.tasks[0].taskArn // error(.failures | tostring)' <<< "$started")
  echo "Waiting for $task" >&2
  # This gives up after ten minutes, and the task keeps running.
  aws ecs wait tasks-stopped --cluster "$cluster" --tasks "$task"
  code=$(aws ecs describe-tasks --cluster "$cluster" --tasks "$task" --output json |
    jq '.tasks[0] | .containers[0].exitCode // error(.stoppedReason)')
  aws logs filter-log-events --log-group-name "$(value LogGroup)" --log-stream-names "rotate/lockstep/${task##*/}" \
    --query 'events[].[message]' --output text
  return "$code"
}

in_kubernetes() {
  local pod code
  pod=$(kubectl get cronjob lockstep-rotate --output json |
    jq --argjson args "$(as_json "$@")" '.spec.jobTemplate.spec.template + {apiVersion: "v1", kind: "Pod"}
      | .metadata.generateName = "lockstep-once-" | .spec.containers[0].args = $args' |
    kubectl create --filename - --output name)
  echo "Waiting for $pod. If it doesn't start, run: kubectl describe $pod" >&2
  while true; do
    code=$(kubectl get "$pod" --output 'jsonpath={.status.containerStatuses[?(@.name=="lockstep")].state.terminated.exitCode}')
    if [ -n "$code" ]; then break; fi
    sleep 2
  done
  kubectl logs "$pod" --container lockstep
  kubectl delete "$pod" >&2
  return "$code"
}

# A copy of the unit, so that the timer and the alerts don't see this run.
in_systemd() {
  local unit="lockstep-once-$$.service" words code=0
  words=$(as_json "$@" | jq --raw-output 'map(tojson) | join(" ")' | sed 's/[%$]/&&/g')
  {
    systemctl cat lockstep-rotate.service
    printf '\n[Service]\nExecStart=\nExecStart=/usr/bin/env lockstep %s\n' "$words"
  } > "/run/systemd/system/$unit"
  systemctl daemon-reload
  if ! systemctl start "$unit"; then
    code=$(systemctl show --property ExecMainStatus --value "$unit")
    # It's 0 if the command never ran.
    if [ "$code" = 0 ]; then code=1; fi
    systemctl reset-failed "$unit" || true
  fi
  journalctl --sync
  journalctl --boot --unit "$unit" --output cat --no-pager
  rm "/run/systemd/system/$unit"
  return "$code"
}

if [[ $# -lt 3 || ! $1 =~ ^(ecs|kubernetes|systemd)$ || $2 != lockstep ]]; then
  echo "Usage: $0 ecs|kubernetes|systemd lockstep COMMAND..." >&2
  exit 2
fi
"in_$1" "${@:3}"
