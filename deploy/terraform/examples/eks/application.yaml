# What the hook in lockstep.yaml needs beside the Deployment "signer". Edit that name, and the store's Region.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: lockstep, namespace: signer }
rules:
  - { apiGroups: [apps], resources: [deployments], resourceNames: [signer], verbs: [get, list, watch, patch] }
  - { apiGroups: [external-secrets.io], resources: [externalsecrets], resourceNames: [signer-hsm], verbs: [get, patch] }
  - { apiGroups: [''], resources: [secrets], resourceNames: [signer-hsm], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: lockstep, namespace: signer }
roleRef: { kind: Role, name: lockstep }
subjects: [{ kind: Group, name: lockstep }]
---
apiVersion: external-secrets.io/v1
kind: SecretStore
metadata: { name: aws, namespace: signer }
spec:
  provider: { aws: { service: SecretsManager, region: us-east-1 } }
---
apiVersion: external-secrets.io/v1
kind: ExternalSecret
metadata: { name: signer-hsm, namespace: signer }
spec:
  secretStoreRef: { kind: SecretStore, name: aws }
  data: [{ secretKey: pin, remoteRef: { key: hsm/payments, property: pin } }]
