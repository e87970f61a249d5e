#!/usr/bin/env bash
# Builds the image in this folder, and pushes it to each named Region's repository.
# With BASE_REGION, it replaces only lockstep.yaml in that Region's image, and needs no other download.
set -euo pipefail
cd "$(dirname "$0")"
if [[ $# == 0 ]]; then
  echo "Usage: $0 REGION..." >&2
  exit 2
fi

# Logs in to a Region's registry, and sets $image.
log_in() {
  image=$(aws ecr describe-repositories --region "$1" --repository-names lockstep \
    --query 'repositories[0].repositoryUri' --output text)
  aws ecr get-login-password --region "$1" | docker login --username AWS --password-stdin "${image%%/*}"
}

options=(--pull --platform linux/amd64 --tag lockstep)
if [[ -n ${BASE_REGION:-} ]]; then
  log_in "$BASE_REGION"
  docker build "${options[@]}" --file - . << END
FROM $image
COPY --chmod=644 lockstep.yaml /etc/lockstep/
END
else
  docker build "${options[@]}" .
fi

for region in "$@"; do
  log_in "$region"
  docker tag lockstep "$image"
  docker push "$image"
done
