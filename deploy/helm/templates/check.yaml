{{- $check := .Values.check }}
{{- $interval := int $check.intervalMinutes }}
{{- /* Prometheus would rename a plain "namespace", unless it scrapes with honor_labels. */}}
{{- $group := printf "job/lockstep/helm_namespace/%s/helm_release/%s" .Release.Namespace .Release.Name }}
{{- /* Checks that run at the same moment would each cost a refused login, so every slot has minutes of its own. */}}
{{- $first := mod (include "lockstep.ofSlot" (list . (list 0 12 24 6 18))) $interval -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "lockstep.fullname" . }}-check
  namespace: {{ .Release.Namespace }}
  labels: {{- include "lockstep.labels" . | nindent 4 }}
spec:
  schedule: '{{ untilStep (int $first) 60 $interval | join "," }} * * * *'
  timeZone: Etc/UTC
  {{- include "lockstep.cronJob" . | nindent 2 }}
  jobTemplate:
    spec:
      backoffLimit: 0
      # A check that hangs must end before the next is due.
      activeDeadlineSeconds: {{ mul (sub $interval 1) 60 }}
      template:
        metadata:
          labels:
            {{- include "lockstep.labels" . | nindent 12 }}
            app.kubernetes.io/component: check
            {{- with .Values.podLabels }}{{ toYaml . | nindent 12 }}{{ end }}
          {{- with .Values.podAnnotations }}
          annotations: {{- toYaml . | nindent 12 }}
          {{- end }}
        spec:
          serviceAccountName: {{ $check.serviceAccount.name }}
          automountServiceAccountToken: false
          {{- include "lockstep.pod" . | nindent 10 }}
          containers:
            - name: lockstep
              {{- if $check.pushgateway }}
              # The metrics report the result, so the Job fails only if there are none, or curl does.
              # An upload replaces this release's earlier metrics. curl waits two minutes for a restart.
              args:
                - sh
                - -c
                - |
                  lockstep check --role-name "$1" --out "$TMPDIR/check.prom"
                  curl --fail --silent --show-error --retry 7 --retry-connrefused --upload-file "$TMPDIR/check.prom" "$2"
                - check
                - {{ $check.roleName | quote }}
                - {{ printf "%s/metrics/%s" (trimSuffix "/" $check.pushgateway) $group | quote }}
              {{- else }}
              args: [lockstep, check, --role-name, {{ $check.roleName | quote }}]
              {{- end }}
              {{- include "lockstep.container" . | nindent 14 }}
