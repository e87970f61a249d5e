# One file for the jobs of all accounts, and for people. It has no "profile": a job signs in with its
# own role, and a person with AWS_PROFILE or --profile. Each then assumes these roles.

defaults:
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
    state: secretsmanager:lockstep/payments
    secret: hsm/payments
    admin-password: secretsmanager:hsm-admin/payments
    # Uncomment the rest in step 7 of docs/production-eks.md. The hook waits until External Secrets has
    # copied the new login, and then replaces the pods. Its first line leaves out a Region without EKS.
    # wait-for-logout: 10m
    # after-change: |
    #   if [ "$LOCKSTEP_REGION" = eu-north-1 ]; then exit 0; fi
    #   KUBECONFIG=$(mktemp); export KUBECONFIG
    #   trap 'rm "$KUBECONFIG"' EXIT
    #   aws eks update-kubeconfig --name apps
    #   kubectl config set-context --current --namespace signer
    #   lockstep password get --pin --to 'command:
    #     pin=$(base64 -w0)
    #     for _ in {1..20}; do
    #       kubectl annotate externalsecret signer-hsm "force-sync=$RANDOM" --overwrite
    #       sleep 5
    #       copy=$(kubectl get secret signer-hsm -o "jsonpath={.data.pin}")
    #       if [ "$copy" = "$pin" ]; then exit 0; fi
    #     done
    #     echo "signer-hsm lacks the new login" >&2; exit 1'
    #   kubectl rollout restart deployment/signer --field-manager flux-client-side-apply
    #   kubectl rollout status deployment/signer --timeout 30m
