{{- if .Values.prometheusRule.enabled }}
{{- if not .Values.check.pushgateway }}
{{- fail "prometheusRule needs check.pushgateway, which gets the metrics." }}
{{- end }}
{{- $interval := int .Values.check.intervalMinutes }}
{{- $lookBack := add $interval 5 }}
{{- $labels := toJson .Values.prometheusRule.alertLabels }}
{{- $job := printf "%s-rotate" (include "lockstep.fullname" .) }}
{{- $cronJob := printf "{namespace=%q, cronjob=%q}" .Release.Namespace $job -}}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "lockstep.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "lockstep.labels" . | nindent 4 }}
    {{- with .Values.prometheusRule.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  # A Pushgateway that restarts has no metrics until the next check, so each rule looks back further than that.
  groups:
    - name: lockstep
      rules:
        - alert: LockstepNotReady
          expr: last_over_time(lockstep_needs_attention[{{ $lookBack }}m]) == 1
          # This waits for a second check.
          for: {{ add $interval 7 }}m
          labels: {{ $labels }}
          annotations:
            summary: "{{`{{ $labels.family }}`}} isn't ready, or couldn't be checked"
            description: 'To see why, run: lockstep check {{`{{ $labels.family }}`}}'

        # Applications may make keys all day, so this is only a warning.
        - alert: LockstepKeysDiffer
          expr: last_over_time(lockstep_keys_differ[{{ $lookBack }}m]) == 1
          for: {{ add $interval 7 }}m
          labels: {{ merge (dict "severity" "warning") (.Values.prometheusRule.alertLabels | default dict) | toJson }}
          annotations:
            summary: "The keys of {{`{{ $labels.family }}`}} differ between HSMs, or couldn't be listed"
            description: 'To see which, run: lockstep check {{`{{ $labels.family }}`}}'

        # This still fires while a lost Region keeps the family from being ready.
        - alert: LockstepNotWorking
          expr: last_over_time(lockstep_region_works[{{ $lookBack }}m]) == 0
          labels: {{ $labels }}
          annotations:
            summary: '{{`{{ $labels.hsm_region }} refuses the password of {{ $labels.family }}`}}'
            description: 'To see what to do, run: lockstep check {{`{{ $labels.family }}`}}'

        # LockstepNotReady leaves a running change alone, even one whose hook hangs.
        - alert: LockstepStopped
          expr: last_over_time(lockstep_region_stopped[{{ $lookBack }}m]) == 1
          for: {{ add (max $interval 30) 7 }}m
          labels: {{ $labels }}
          annotations:
            summary: 'A change has kept {{`{{ $labels.family }} stopped in {{ $labels.hsm_region }}`}} for 30 minutes'
            description: 'To see what to do, run: lockstep status {{`{{ $labels.family }}`}}'

        # A Pushgateway keeps its last metrics, so only the time in them shows that the job has stopped.
        - alert: LockstepCheckMissing
          expr: >-
            time() - lockstep_check_timestamp_seconds > {{ mul $interval 3 }} * 60
            or absent_over_time(lockstep_check_timestamp_seconds[{{ mul $interval 3 }}m])
          labels: {{ $labels }}
          annotations:
            summary: Three checks in a row haven't reported
            description: Read the log of the job {{ include "lockstep.fullname" . }}-check.

        # A job that is killed, can't start or can't sign in sends no notification itself.
        - alert: LockstepJobFailed
          expr: >-
            (kube_cronjob_status_last_schedule_time{{ $cronJob }}
            unless kube_cronjob_status_last_successful_time >= kube_cronjob_status_last_schedule_time)
            and kube_cronjob_status_active == 0
          for: 5m
          labels: {{ $labels }}
          annotations:
            summary: The rotation's last job has failed, or is blocked
            description: 'Read the log of the job {{ $job }}, and run: lockstep status'
{{- end }}
