{{- define "lockstep.name" -}}
{{ .Values.nameOverride | default .Chart.Name }}
{{- end }}

{{/* A CronJob's name may have 52 characters, and "-rotate" takes seven. */}}
{{- define "lockstep.fullname" -}}
{{- $name := include "lockstep.name" . }}
{{- $default := contains $name .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name $name) }}
{{- .Values.fullnameOverride | default $default | trunc 45 | trimSuffix "-" }}
{{- end }}

{{- define "lockstep.labels" -}}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
app.kubernetes.io/name: {{ include "lockstep.name" . }}
app.kubernetes.io/instance: {{ .Release.Name }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- with .Values.commonLabels }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "lockstep.image" -}}
{{- with .Values.image }}
{{- required "Set image.repository to this Region's repository." .repository }}
{{- if .digest }}@{{ .digest }}{{ else }}:{{ required "Set image.digest, or image.tag." .tag }}{{ end }}
{{- end }}
{{- end }}

{{/* Picks this Region's entry from a list that has one for each slot. Takes (list $ ENTRIES). */}}
{{- define "lockstep.ofSlot" -}}
{{- $slot := required "Set slot to a number from 1 to 5 that no other Region has." (first .).Values.slot }}
{{- index (last .) (sub (int $slot) 1) }}
{{- end }}

{{/* What both CronJobs have in their spec. */}}
{{- define "lockstep.cronJob" -}}
concurrencyPolicy: Forbid
# Without a deadline, 100 missed runs would stop the schedule for good.
startingDeadlineSeconds: 120
successfulJobsHistoryLimit: {{ .Values.successfulJobsHistoryLimit }}
failedJobsHistoryLimit: {{ .Values.failedJobsHistoryLimit }}
{{- end }}

{{/* What both pods have in their spec, apart from the container. */}}
{{- define "lockstep.pod" -}}
restartPolicy: Never
# A Service named "lockstep" would otherwise add LOCKSTEP_ variables.
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
volumes:
  # This keeps the key for mutual TLS, and what hooks write, off the node's disk.
  - { name: scratch, emptyDir: { medium: Memory } }
  {{- with .Values.volumes }}{{ toYaml . | nindent 2 }}{{ end }}
{{- range $key := list "imagePullSecrets" "priorityClassName" "nodeSelector" "tolerations" "affinity" }}
{{- with get $.Values $key }}
{{ toYaml (dict $key .) }}
{{- end }}
{{- end }}
{{- end }}

{{/* What both containers have. */}}
{{- define "lockstep.container" -}}
image: {{ include "lockstep.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext: {{- toYaml .Values.securityContext | nindent 2 }}
resources: {{- toYaml .Values.resources | nindent 2 }}
volumeMounts:
  - { name: scratch, mountPath: /scratch }
  {{- with .Values.volumeMounts }}{{ toYaml . | nindent 2 }}{{ end }}
# The image's entrypoint.sh writes these variables to files, so an upgrade can't change a running job.
envFrom:
  - configMapRef: { name: {{ include "lockstep.fullname" . }} }
{{- if or .Values.clientTlsSecret .Values.env }}
env:
  {{- with .Values.clientTlsSecret }}
  - name: LOCKSTEP_CLIENT_CERTIFICATE
    valueFrom: { secretKeyRef: { name: {{ quote . }}, key: tls.crt } }
  - name: LOCKSTEP_CLIENT_KEY
    valueFrom: { secretKeyRef: { name: {{ quote . }}, key: tls.key } }
  {{- end }}
  {{- with .Values.env }}{{ toYaml . | nindent 2 }}{{ end }}
{{- end }}
{{- end }}
