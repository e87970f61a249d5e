# Both jobs for Kubernetes 1.27 or newer.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: lockstep-check
  annotations:
    # Edit this: a role with the policy lockstep-check-REGION.
    eks.amazonaws.com/role-arn: arn:aws:iam::111122223333:role/lockstep-check-eks
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: lockstep-check
spec:
  # Edit this: other minutes in each Region. prometheus-rules.yaml expects a check every 30 minutes.
  schedule: '0,30 * * * *'
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  # Without a deadline, 100 missed runs would stop the schedule for good.
  startingDeadlineSeconds: 120
  jobTemplate:
    spec:
      backoffLimit: 0
      activeDeadlineSeconds: 1500
      template:
        spec:
          serviceAccountName: lockstep-check
          automountServiceAccountToken: false
          restartPolicy: Never
          securityContext:
            runAsNonRoot: true
            fsGroup: 10001
            seccompProfile: { type: RuntimeDefault }
          containers:
            - name: lockstep
              # Edit this: the repository in this cluster's own Region.
              image: 111122223333.dkr.ecr.us-east-1.amazonaws.com/lockstep:latest
              command: [tini, --, sh, -c]
              # The metrics report the result, so the Job fails only if curl does. PUT replaces all earlier metrics.
              args:
                - >-
                  lockstep check --keys --role-name lockstep-check --format prometheus |
                  curl --fail --silent --show-error --retry 3 --request PUT --data-binary @-
                  "$PUSHGATEWAY/metrics/job/lockstep"
              env:
                # Edit this: a Pushgateway in this Region.
                - { name: PUSHGATEWAY, value: 'http://prometheus-pushgateway.monitoring:9091' }
              securityContext:
                readOnlyRootFilesystem: true
                allowPrivilegeEscalation: false
                capabilities: { drop: [ALL] }
              resources:
                requests: { cpu: 500m, memory: 1Gi }
              volumeMounts: [{ name: scratch, mountPath: /scratch }]
          volumes: [{ name: scratch, emptyDir: {} }]
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: lockstep-rotate
  annotations:
    # Edit this: a role with the policy lockstep-rotate-REGION.
    eks.amazonaws.com/role-arn: arn:aws:iam::111122223333:role/lockstep-rotate-eks
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: lockstep-rotate
spec:
  # Edit this: false, once you have rotated by hand. "every" in lockstep.yaml decides which day's run rotates.
  suspend: true
  schedule: '3 3 * * *'
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  # Without a deadline, 100 missed runs would stop the schedule for good.
  startingDeadlineSeconds: 120
  jobTemplate:
    spec:
      backoffLimit: 0
      # A hook that hangs would keep its leases forever.
      activeDeadlineSeconds: 21600
      template:
        spec:
          serviceAccountName: lockstep-rotate
          automountServiceAccountToken: false
          restartPolicy: Never
          # After SIGTERM, lockstep undoes or finishes its stage. Leave enough time for your hooks.
          terminationGracePeriodSeconds: 600
          securityContext:
            runAsNonRoot: true
            fsGroup: 10001
            seccompProfile: { type: RuntimeDefault }
          containers:
            - name: lockstep
              # Edit this: the repository in this cluster's own Region.
              image: 111122223333.dkr.ecr.us-east-1.amazonaws.com/lockstep:latest
              args: [rotate, start, --all, --due, --yes]
              securityContext:
                readOnlyRootFilesystem: true
                allowPrivilegeEscalation: false
                capabilities: { drop: [ALL] }
              resources:
                requests: { cpu: 500m, memory: 1Gi }
              volumeMounts: [{ name: scratch, mountPath: /scratch }]
          volumes: [{ name: scratch, emptyDir: {} }]
