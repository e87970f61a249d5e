# One file for the jobs of all accounts, and for people. It has no "profile": a job signs in with its
# own role, and a person with AWS_PROFILE or --profile. Each then assumes these roles.
version: 2

defaults:
  state: secretsmanager:lockstep/{family}
  secret: hsm/{family}
  admin-password: secretsmanager:hsm-admin/{family}
  every: 90d
  notify: [sns:lockstep]

families:
  payments:
    source:
      cluster: us-east-1/cluster-aaaaaaaaaaa
      role-arn: arn:aws:iam::111122223333:role/lockstep-rotate
    destinations:
      - cluster: eu-west-1/cluster-bbbbbbbbbbb
        role-arn: arn:aws:iam::444455556666:role/lockstep-rotate
    cold:
      - region: eu-north-1
        role-arn: arn:aws:iam::777788889999:role/lockstep-rotate
    users: [app_a, app_b]
    alternate: true
    # Once the current password is stored, add the hook of "Kubernetes without downtime" from
    # docs/applications.md. Hooks run for a cold Region too, so if it has no EKS, begin like this:
    # after-change: |
    #   if [ "$LOCKSTEP_REGION" = eu-north-1 ]; then exit 0; fi
