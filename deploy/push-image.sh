#!/usr/bin/env bash
# Builds the image in this folder, and pushes it to each named Region's repository.
# With BASE_REGION, it replaces only the settings in that Region's image, and needs no other download.
set -euo pipefail
cd "$(dirname "$0")"
: "${1:?name the Regions, such as us-east-1 eu-west-1}"

# Logs in to a Region's registry, and sets $image.
log_in() {
  image=$(aws ecr describe-repositories --region "$1" --repository-names lockstep \
    --query 'repositories[0].repositoryUri' --output text)
  aws ecr get-login-password --region "$1" | docker login --username AWS --password-stdin "${image%%/*}"
}

options=(--pull --platform linux/amd64 --tag lockstep)
if [[ -n ${BASE_REGION:-} ]]; then
  log_in "$BASE_REGION"
  options+=(--build-arg "BASE=$image")
fi
docker build "${options[@]}" .

for region in "$@"; do
  log_in "$region"
  docker tag lockstep "$image"
  docker push "$image"
done
