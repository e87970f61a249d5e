#!/usr/bin/env bash
# Installs or upgrades the chart in each Region that has a file values/REGION.yaml, through kubectl's
# context of that name. It goes on after a failure, because a Region may be lost. Flags go to Helm.
set -euo pipefail
cd "$(dirname "$0")"

failed=()
for values in values/*.yaml; do
  [[ -f $values ]] || { echo 'First write values/REGION.yaml, as docs/production-eks.md shows.' >&2; exit 2; }
  region=$(basename "$values" .yaml)
  echo "== $region"
  helm upgrade --install lockstep ./helm --kube-context "$region" --namespace lockstep --create-namespace \
    --values "$values" --set-file settings=lockstep.yaml --set-file caCertificate=customerCA.crt "$@" ||
    failed+=("$region")
done

if [[ ${#failed[@]} != 0 ]]; then
  echo "The upgrade failed in: ${failed[*]}. The jobs there may still have their earlier settings." >&2
  exit 1
fi
