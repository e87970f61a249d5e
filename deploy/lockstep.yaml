defaults:
  every: 90d
  notify: [sns:lockstep]
  # Edit this. A cluster in another account names its own role: { cluster: REGION/ID, role-arn: ARN }
  role-arn: arn:aws:iam::111122223333:role/lockstep-rotate

families:
  # Edit this: "lockstep clusters list" shows your clusters.
  payments:
    source: us-east-1/cluster-aaaaaaaaaaa
    destinations: [eu-west-1/cluster-bbbbbbbbbbb]
    cold: [] # clusters without HSMs, and Regions that have only copied backups
    users: [app_crypto]
    admin: admin
    # These three secrets are in the Terraform module's secret_names too. Its policies rely on the
    # prefixes hsm-admin/, lockstep/ and hsm/.
    admin-password: secretsmanager:hsm-admin/payments
    state: secretsmanager:lockstep/payments
    # If two users alternate, leave out {user}, here and in secret_names.
    secret: hsm/payments/{user}
    # For "lockstep rotate admin". Add hsm-admin/payments/state to the module's secret_names too:
    # second-admin: admin2
    # admin-state: secretsmanager:hsm-admin/payments/state
