# Prometheus's alerts for these units, which check every 30 minutes. The Helm chart has the same.
# Each rule takes the last value that it has seen within a day, so that an alert outlasts a failed
# scrape, and a check that couldn't tell.
groups:
  - name: lockstep
    rules:
      - alert: LockstepNotWorking
        expr: >-
          last_over_time(min by (family, hsm_region) (lockstep_region_works)[1d:1m]) == 0
          unless last_over_time(min by (family, hsm_region) (lockstep_region_in_service)[1d:1m]) == 0
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.hsm_region }} refuses the password of {{ $labels.family }}'
          description: 'To see what to do, run: lockstep check {{ $labels.family }}'

      - alert: LockstepStopped
        expr: >-
          last_over_time(max by (family, hsm_region) (lockstep_region_stopped)[1d:1m]) == 1
          unless last_over_time(min by (family, hsm_region) (lockstep_region_in_service)[1d:1m]) == 0
        for: 37m
        labels: { severity: critical }
        annotations:
          summary: 'A change has kept {{ $labels.family }} stopped in {{ $labels.hsm_region }} for 30 minutes'
          description: 'To see what to do, run: lockstep status {{ $labels.family }}'

      # A job that is killed, can't start or can't sign in sends no notification itself.
      # While the next job runs, the result of the last one still counts.
      # This needs node_exporter's --collector.systemd. systemd may forget a unit that hasn't failed,
      # so the check's unit supplies a 0 then.
      - alert: LockstepJobFailed
        expr: >-
          last_over_time((
          (max(node_systemd_unit_state{name="lockstep-rotate.service", state="failed"})
          or 0 * max(node_systemd_unit_state{name="lockstep-check.service"}))
          unless max(node_systemd_unit_state{name="lockstep-rotate.service", state=~"(de)?activating"}) == 1
          )[1d:1m]) == 1
        labels: { severity: critical }
        annotations:
          summary: The rotation's last job has failed, or is blocked
          description: >-
            Read "journalctl -u lockstep-rotate", and run "lockstep status".
            Afterward, end this alert with "systemctl reset-failed lockstep-rotate".

      - alert: LockstepNotReady
        expr: last_over_time(max by (family) (lockstep_needs_attention)[1d:1m]) == 1
        # This waits for a second check.
        for: 37m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.family }} isn't ready, or couldn't be checked"
          description: 'To see why, run: lockstep check {{ $labels.family }}'

      - alert: LockstepKeysDiffer
        expr: last_over_time(max by (family) (lockstep_keys_differ)[1d:1m]) == 1
        for: 37m
        labels: { severity: warning }
        annotations:
          summary: "The keys of {{ $labels.family }} differ between HSMs, or couldn't be listed"
          description: 'To see which, run: lockstep check {{ $labels.family }}'

      # Jobs give way to a run that a person has forgotten. A job's own run ends after six hours.
      - alert: LockstepChangeOpen
        expr: last_over_time(max by (family) (lockstep_rotation_open)[1d:1m]) == 1
        for: 7h
        labels: { severity: warning }
        annotations:
          summary: 'A change of {{ $labels.family }} has been running or paused for seven hours'
          description: 'To see what to do, run: lockstep status {{ $labels.family }}'

      - alert: LockstepFailedOver
        expr: last_over_time(max by (family) (lockstep_failover_age_seconds)[1d:1m]) >= 24 * 3600
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.family }} has been failed over for a day, so its rotations are on hold'
          description: 'To see whether you can fail back, run: lockstep status {{ $labels.family }}'

      # The last check's metrics stay, so only the time in them shows that the job has stopped.
      - alert: LockstepCheckMissing
        expr: >-
          time() - (last_over_time(min(lockstep_check_timestamp_seconds)[1d:1m]) or vector(-Inf))
          > 60 * 60
        # This waits for the third check, or for the first one after an install.
        for: 37m
        labels: { severity: warning }
        annotations:
          summary: The checks don't report
          description: Read the log of the job lockstep-check.
