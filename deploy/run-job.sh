#!/usr/bin/env bash
# Starts one of the chart's CronJobs now, follows its log, and fails if the Job does. A command replaces
# the job's own. It expects the names that upgrade-chart.sh gives.
set -euo pipefail
if [[ $# -lt 2 || $2 != @(check|rotate) ]]; then
  echo "Usage: $0 CONTEXT check|rotate [lockstep ARGUMENT...]" >&2
  exit 2
fi
kubectl=(kubectl --context "$1" --namespace lockstep)
cronjob=lockstep-$2
name=$cronjob-by-hand-$(date +%s)-$$
shift 2

phase() { "${kubectl[@]}" get pods --selector "job-name=$name" --output 'jsonpath={.items[*].status.phase}'; }

# Left alone, a Job that hasn't started could rotate hours later, when you no longer watch.
finish() {
  local last
  last=$(phase) || last=Unknown
  case $last in
    Succeeded) exit 0 ;;
    Failed) echo "The Job $name has failed." ;;
    '' | Pending)
      "${kubectl[@]}" get events | grep "$name" || true
      echo "The Job $name hasn't started."
      "${kubectl[@]}" delete job "$name"
      ;;
    *) echo "The Job $name may still run. To follow it: ${kubectl[*]} logs --follow job/$name" ;;
  esac >&2
  exit 1
}

job=$("${kubectl[@]}" create job "$name" --from "cronjob/$cronjob" --dry-run=client --output json)
if [[ $# != 0 ]]; then
  # With the CronJob as its owner, any command that succeeds would end the alert for a failed rotation.
  job=$(jq '.spec.template.spec.containers[0].args = $ARGS.positional | del(.metadata.ownerReferences)' \
    --args -- "$@" <<< "$job")
fi
"${kubectl[@]}" create --filename - <<< "$job"
trap finish EXIT

echo 'Waiting up to five minutes for its pod to start.'
while [[ $(phase) == ?(Pending) ]]; do
  ((SECONDS < 300)) || exit 1
  sleep 2
done
"${kubectl[@]}" logs --follow "job/$name"
while [[ $(phase) == Running ]]; do sleep 2; done
