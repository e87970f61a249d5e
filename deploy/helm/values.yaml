# Install the chart in each Region, in a namespace of its own: whoever can edit its ConfigMap, or
# create a pod there, is the HSMs' admin.

# Required: the text of lockstep.yaml. Use --set-file settings=lockstep.yaml.
settings: ''
# Required: the text of customerCA.crt. Use --set-file caCertificate=customerCA.crt.
caCertificate: ''
# Required: another number from 1 to 5 in each Region, so that their jobs start at different minutes.
slot: null
# If your clusters enforce mutual TLS: the name of a Secret in this namespace, with tls.crt and tls.key.
clientTlsSecret: ''

image:
  # Required: the repository in this cluster's own Region.
  repository: ''
  # One of these two is required. With the digest, which push-image.sh prints, a push can't change the jobs.
  digest: ''
  tag: ''
  pullPolicy: IfNotPresent
imagePullSecrets: []

check:
  # 10, 30 or 60. The alerts follow from it.
  intervalMinutes: 30
  # The check assumes this role in the account of each role-arn.
  roleName: lockstep-check
  # The URL of a Pushgateway in this Region. Without it, the Job fails unless every family is ready.
  pushgateway: ''
  serviceAccount:
    create: true
    # Pod Identity finds the role by this name. For IRSA, add the annotation eks.amazonaws.com/role-arn.
    name: lockstep-check
    annotations: {}

rotate:
  # Set it to false once you have watched a first rotation. Don't patch the CronJob, or the next upgrade fails.
  suspend: true
  # The job runs daily in this hour, and "every" in lockstep.yaml decides whether it rotates.
  hour: 3
  timeZone: Etc/UTC
  # A hook that hangs would keep its leases forever.
  activeDeadlineSeconds: 21600
  # After SIGTERM, lockstep undoes or finishes its stage. Leave enough time for your hooks.
  terminationGracePeriodSeconds: 900
  # Set it to true if your hooks call this cluster's API with the service account's token.
  automountServiceAccountToken: false
  # These keep an autoscaler from evicting the pod while applications are stopped.
  podAnnotations:
    cluster-autoscaler.kubernetes.io/safe-to-evict: 'false'
    karpenter.sh/do-not-disrupt: 'true'
  serviceAccount:
    create: true
    name: lockstep-rotate
    annotations: {}

# The alerts. They need the Prometheus Operator, kube-state-metrics and check.pushgateway.
prometheusRule:
  enabled: false
  # kube-prometheus-stack silently ignores a rule that lacks its label, such as "release: prometheus".
  labels: {}
  # Further labels for every alert, such as a team for Alertmanager's routes. A severity here replaces
  # "critical", so "severity: warning" keeps a test installation from paging.
  alertLabels: {}

# The rest applies to both jobs.
nameOverride: ''
fullnameOverride: ''
commonLabels: {}
podLabels: {}
podAnnotations: {}
successfulJobsHistoryLimit: 3
failedJobsHistoryLimit: 3
# Further variables, such as HTTPS_PROXY, in the form of a container's env.
env: []
volumes: []
volumeMounts: []
resources:
  requests: { cpu: 500m, memory: 1Gi }
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  seccompProfile: { type: RuntimeDefault }
securityContext:
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: { drop: [ALL] }
priorityClassName: ''
# The image is built for x64.
nodeSelector:
  kubernetes.io/arch: amd64
tolerations: []
affinity: {}
