# Prometheus's alerts for these units, which check every 30 minutes. The Helm chart has the same.
groups:
  - name: lockstep
    rules:
      - alert: LockstepNotReady
        expr: last_over_time(lockstep_needs_attention[35m]) == 1
        # This waits for a second check.
        for: 37m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.family }} isn't ready, or couldn't be checked"
          description: 'To see why, run: lockstep check {{ $labels.family }}'

      # Applications may make keys all day, so this is only a warning.
      - alert: LockstepKeysDiffer
        expr: last_over_time(lockstep_keys_differ[35m]) == 1
        for: 37m
        labels: { severity: warning }
        annotations:
          summary: "The keys of {{ $labels.family }} differ between HSMs, or couldn't be listed"
          description: 'To see which, run: lockstep check {{ $labels.family }}'

      # This still fires while a lost Region keeps the family from being ready.
      - alert: LockstepNotWorking
        expr: last_over_time(lockstep_region_works[35m]) == 0
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.hsm_region }} refuses the password of {{ $labels.family }}'
          description: 'To see what to do, run: lockstep check {{ $labels.family }}'

      # LockstepNotReady leaves a running change alone, even one whose hook hangs.
      - alert: LockstepStopped
        expr: last_over_time(lockstep_region_stopped[35m]) == 1
        for: 37m
        labels: { severity: critical }
        annotations:
          summary: 'A change has kept {{ $labels.family }} stopped in {{ $labels.hsm_region }} for 30 minutes'
          description: 'To see what to do, run: lockstep status {{ $labels.family }}'

      # A file keeps its last metrics, so only the time in them shows that the job has stopped.
      - alert: LockstepCheckMissing
        expr: >-
          time() - lockstep_check_timestamp_seconds > 90 * 60
          or absent_over_time(lockstep_check_timestamp_seconds[90m])
        labels: { severity: critical }
        annotations:
          summary: Three checks in a row haven't reported
          description: Read the log of the job lockstep-check.

      # A job that is killed or can't sign in sends no notification itself.
      # This needs node_exporter's --collector.systemd.
      - alert: LockstepJobFailed
        expr: node_systemd_unit_state{name="lockstep-rotate.service", state="failed"} == 1
        labels: { severity: critical }
        annotations:
          summary: The rotation's last job has failed, or is blocked
          description: 'Read the log of the job lockstep-rotate, and run: lockstep status'
