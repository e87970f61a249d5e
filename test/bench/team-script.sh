#!/bin/sh
# What a team would write instead of lockstep, with the AWS CLI and CloudHSM CLI.
# Usage: sh team-script.sh REGION/CLUSTER-ID..., with the variables that rotation.ts sets.
#
# It gets its client config, the new password and the ID of the current version for free. Unlike
# lockstep, it tests no password before the downtime, takes no lock, and can't resume or roll back.
set -eu

# Debian's AWS CLI 2.9 doesn't read AWS_ENDPOINT_URL.
aws() { "$AWS_CLI" --endpoint-url "$AWS_ENDPOINT_URL" --output text "$@"; }

for cluster; do
  state=$(aws cloudhsmv2 describe-clusters --region "${cluster%/*}" \
    --filters "clusterIds=${cluster#*/}" --query 'Clusters[0].State')
  [ "$state" = ACTIVE ]
done

version=$(aws secretsmanager put-secret-value --secret-id "$SECRET" --version-stages AWSPENDING \
  --secret-string "{\"username\":\"$USERNAME\",\"password\":\"$NEW\"}" --query VersionId)

sh -c "$BEFORE_CHANGE"

for cluster; do
  CLOUDHSM_ROLE=admin CLOUDHSM_PIN="admin:$ADMIN" "$LOCKSTEP_CLOUDHSM_CLI" user change-password \
    --username "$USERNAME" --role crypto-user --password "$NEW" --cluster-id "${cluster#*/}"
  "$LOCKSTEP_CLOUDHSM_CLI" login \
    --username "$USERNAME" --role crypto-user --password "$NEW" --cluster-id "${cluster#*/}"
done

aws secretsmanager update-secret-version-stage --secret-id "$SECRET" --version-stage AWSCURRENT \
  --move-to-version-id "$version" --remove-from-version-id "$CURRENT_VERSION"

sh -c "$AFTER_CHANGE"
