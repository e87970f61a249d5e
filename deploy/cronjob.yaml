# One CronJob rotates all families, and one checks them. They need Kubernetes 1.29 or newer.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: lockstep
  annotations:
    # This role needs only sts:AssumeRole on each account's role/lockstep. With EKS Pod Identity, remove the annotation.
    eks.amazonaws.com/role-arn: arn:aws:iam::111122223333:role/lockstep-pod
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: lockstep-rotate
spec:
  # Set this to false once you have tried the pod.
  suspend: true
  # Every day. `every` in lockstep.yaml decides which run rotates.
  schedule: '0 3 * * *'
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  # Without a deadline, 100 missed runs stop the schedule for good.
  startingDeadlineSeconds: 3600
  jobTemplate:
    spec:
      # Any exit code but 0 fails the Job, and the next run resumes.
      backoffLimit: 0
      # A run that hangs would block all later ones. After this time it pauses.
      activeDeadlineSeconds: 21600
      podReplacementPolicy: Failed
      template:
        spec:
          serviceAccountName: lockstep
          automountServiceAccountToken: false
          restartPolicy: Never
          # After SIGTERM, lockstep finishes the current command or hook, and writes down its pause.
          terminationGracePeriodSeconds: 600
          securityContext:
            runAsNonRoot: true
            fsGroup: 10001
            seccompProfile: { type: RuntimeDefault }
          containers:
            - name: lockstep
              image: 111122223333.dkr.ecr.us-east-1.amazonaws.com/lockstep:1
              args: [rotate, start, --all, --due, --yes]
              securityContext:
                readOnlyRootFilesystem: true
                allowPrivilegeEscalation: false
                capabilities: { drop: [ALL] }
              # No memory limit: lockstep starts up to 24 of AWS's utilities for a family, and a limit would kill them.
              resources:
                requests: { cpu: 500m, memory: 1Gi }
              volumeMounts:
                - { name: state, mountPath: /var/lib/lockstep }
                - { name: mtls, mountPath: /etc/lockstep/mtls, readOnly: true }
          volumes:
            # To keep the journals for `lockstep report`, use a persistentVolumeClaim.
            - { name: state, emptyDir: {} }
            # The key for mTLS. 288 is the mode 0440.
            - { name: mtls, secret: { secretName: lockstep-mtls, optional: true, defaultMode: 288 } }
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: lockstep-check
  annotations:
    # This role needs only sts:AssumeRole on each account's role/lockstep-check.
    eks.amazonaws.com/role-arn: arn:aws:iam::111122223333:role/lockstep-check-pod
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: lockstep-check
spec:
  # The times in prometheus-rules.yaml depend on this interval.
  schedule: '20,50 * * * *'
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 600
  jobTemplate:
    spec:
      backoffLimit: 0
      activeDeadlineSeconds: 1200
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
              image: 111122223333.dkr.ecr.us-east-1.amazonaws.com/lockstep:1
              command: [tini, --, sh, -c]
              # The Job fails only if curl does. PUT replaces all earlier metrics, also if lockstep prints none.
              args:
                - >-
                  lockstep check --role-name lockstep-check --format prometheus |
                  curl --fail --silent --show-error --retry 3 --request PUT --data-binary @-
                  "$PUSHGATEWAY/metrics/job/lockstep"
              env:
                - { name: PUSHGATEWAY, value: 'http://prometheus-pushgateway.monitoring:9091' }
              securityContext:
                readOnlyRootFilesystem: true
                allowPrivilegeEscalation: false
                capabilities: { drop: [ALL] }
              resources:
                requests: { cpu: 500m, memory: 1Gi }
              volumeMounts:
                - { name: state, mountPath: /var/lib/lockstep }
                - { name: mtls, mountPath: /etc/lockstep/mtls, readOnly: true }
          volumes:
            - { name: state, emptyDir: {} }
            # The key for mTLS. 288 is the mode 0440.
            - { name: mtls, secret: { secretName: lockstep-mtls, optional: true, defaultMode: 288 } }
