{{- if .Values.prometheusRule.enabled }}
{{- if not .Values.check.pushgateway }}
{{- fail "prometheusRule needs check.pushgateway, which gets the metrics." }}
{{- end }}
{{- $interval := int .Values.check.intervalMinutes }}
{{- $name := include "lockstep.fullname" . }}
{{- $own := printf "{helm_namespace=%q, helm_release=%q}" .Release.Namespace .Release.Name }}
{{- $cronJob := printf "{namespace=%q, cronjob=\"%s-rotate\"}" .Release.Namespace $name }}
{{- $defaults := dict "severity" "critical" "namespace" .Release.Namespace "helm_release" .Release.Name }}
{{- $critical := merge (dict) (.Values.prometheusRule.alertLabels | default dict) $defaults }}
{{- $warning := merge (dict "severity" "warning") $critical }}
{{- $family := "{{ $labels.family }}" }}
{{- $region := "{{ $labels.hsm_region }}" -}}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "lockstep.labels" . | nindent 4 }}
    {{- with .Values.prometheusRule.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  # Each rule first drops the labels of the scraped pod, and then takes the last value that it has seen
  # within a day. So an alert outlasts a new Pushgateway, and a check that couldn't tell.
  groups:
    - name: lockstep
      rules:
        - alert: LockstepNotWorking
          expr: >-
            last_over_time(min by (family, hsm_region) (lockstep_region_works{{ $own }})[1d:1m]) == 0
            unless last_over_time(min by (family, hsm_region) (lockstep_region_in_service{{ $own }})[1d:1m]) == 0
          labels: {{ toJson $critical }}
          annotations:
            summary: '{{ $region }} refuses the password of {{ $family }}'
            description: 'To see what to do, run: lockstep check {{ $family }}'

        - alert: LockstepStopped
          expr: >-
            last_over_time(max by (family, hsm_region) (lockstep_region_stopped{{ $own }})[1d:1m]) == 1
            unless last_over_time(min by (family, hsm_region) (lockstep_region_in_service{{ $own }})[1d:1m]) == 0
          for: {{ add (max $interval 30) 7 }}m
          labels: {{ toJson $critical }}
          annotations:
            summary: 'A change has kept {{ $family }} stopped in {{ $region }} for 30 minutes'
            description: 'To see what to do, run: lockstep status {{ $family }}'

        # A job that is killed, can't start or can't sign in sends no notification itself.
        # While the next job runs, the result of the last one still counts.
        - alert: LockstepJobFailed
          expr: >-
            last_over_time((
            (max(kube_cronjob_status_last_schedule_time{{ $cronJob }}) or vector(0))
            > bool (max(kube_cronjob_status_last_successful_time{{ $cronJob }}) or vector(0))
            and max(kube_cronjob_status_active{{ $cronJob }}) == 0
            )[1d:1m]) == 1
            unless last_over_time(max(kube_cronjob_spec_suspend{{ $cronJob }})[1d:1m]) == 1
          for: 5m
          labels: {{ toJson $critical }}
          annotations:
            summary: The rotation's last job has failed, or is blocked
            description: >-
              Read the log of the job {{ $name }}-rotate, and run "lockstep status".
              This alert ends when a job succeeds, also one that you start from the CronJob.

        - alert: LockstepNotReady
          expr: last_over_time(max by (family) (lockstep_needs_attention{{ $own }})[1d:1m]) == 1
          # This waits for a second check.
          for: {{ add $interval 7 }}m
          labels: {{ toJson $warning }}
          annotations:
            summary: "{{ $family }} isn't ready, or couldn't be checked"
            description: 'To see why, run: lockstep check {{ $family }}'

        - alert: LockstepKeysDiffer
          expr: last_over_time(max by (family) (lockstep_keys_differ{{ $own }})[1d:1m]) == 1
          for: {{ add $interval 7 }}m
          labels: {{ toJson $warning }}
          annotations:
            summary: "The keys of {{ $family }} differ between HSMs, or couldn't be listed"
            description: 'To see which, run: lockstep check {{ $family }}'

        # Jobs give way to a run that a person has forgotten. A job's own run ends after six hours.
        - alert: LockstepChangeOpen
          expr: last_over_time(max by (family) (lockstep_rotation_open{{ $own }})[1d:1m]) == 1
          for: 7h
          labels: {{ toJson $warning }}
          annotations:
            summary: 'A change of {{ $family }} has been running or paused for seven hours'
            description: 'To see what to do, run: lockstep status {{ $family }}'

        - alert: LockstepFailedOver
          expr: last_over_time(max by (family) (lockstep_failover_age_seconds{{ $own }})[1d:1m]) >= 24 * 3600
          labels: {{ toJson $warning }}
          annotations:
            summary: '{{ $family }} has been failed over for a day, so its rotations are on hold'
            description: 'To see whether you can fail back, run: lockstep status {{ $family }}'

        # The last check's metrics stay, so only the time in them shows that the job has stopped.
        - alert: LockstepCheckMissing
          expr: >-
            time() - (last_over_time(min(lockstep_check_timestamp_seconds{{ $own }})[1d:1m]) or vector(-Inf))
            > {{ mul $interval 2 }} * 60
          # This waits for the third check, or for the first one after an install.
          for: {{ add $interval 7 }}m
          labels: {{ toJson $warning }}
          annotations:
            summary: The checks don't report
            description: Read the log of the job {{ $name }}-check.
{{- end }}
