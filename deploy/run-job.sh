#!/usr/bin/env bash
# Starts one of the chart's CronJobs now, and follows its log. A command replaces the job's own.
# Ctrl-C ends only the log, and the exit code isn't the job's.
set -euo pipefail
if [[ $# -lt 2 || $2 != @(check|rotate) ]]; then
  echo "Usage: $0 CONTEXT check|rotate [lockstep ARGUMENT...]" >&2
  exit 2
fi
kubectl=(kubectl --context "$1" --namespace lockstep)
cronjob=lockstep-$2
name=$cronjob-by-hand-$(date +%s)-$RANDOM
shift 2

job=$("${kubectl[@]}" create job "$name" --from "cronjob/$cronjob" --dry-run=client --output json)
if [[ $# != 0 ]]; then
  job=$(jq '.spec.template.spec.containers[0].args = $ARGS.positional' --args -- "$@" <<< "$job")
fi
"${kubectl[@]}" create --filename - <<< "$job"
# "logs" fails while the container is being created, so wait for it to run or to end.
"${kubectl[@]}" wait "job/$name" --for 'jsonpath={.status.startTime}' --timeout 1m > /dev/null
while [[ $("${kubectl[@]}" get pods --selector "job-name=$name" --output 'jsonpath={..phase}') == Pending ]]; do
  echo 'Waiting for the pod to start'
  sleep 5
done
"${kubectl[@]}" logs --follow "job/$name"
