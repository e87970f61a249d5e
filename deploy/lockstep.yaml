# Account 111122223333 runs lockstep and has scheduler.yaml. Each family's account has member-role.yaml.
version: 1
families:
  payments:
    # The scheduled check assumes role/lockstep-check in the same account, and people may assume role/lockstep-dr.
    role-arn: arn:aws:iam::444455556666:role/lockstep
    source: us-east-1/cluster-aaaaaaaaaaa
    destination: [eu-west-1/cluster-bbbbbbbbbbb]
    user: [CU:app_a, CU:app_b]
    admin-password: secretsmanager:hsm-admin/payments#admin
    # Used only while the store is empty.
    current-password: secretsmanager:hsm-admin/payments#app_a
defaults:
  admin: admin
  second-admin: admin2
  # `lockstep rotate admin` fills it. It's outside hsm/, which the check can read and the daily job can write.
  admin-store: secretsmanager:hsm-admin/{family}/{user}
  # AWS can't change the password of a logged-in user. Without this, before-change has to stop your applications.
  alternate: true
  new-password: generate
  store: secretsmanager:hsm/{family}/{user}
  every: 90d
  # ARNs, because a plain name would be looked up in the family's account.
  lock: dynamodb:arn:aws:dynamodb:us-east-1:111122223333:table/lockstep
  notify: ['sns:arn:aws:sns:us-east-1:111122223333:lockstep']
