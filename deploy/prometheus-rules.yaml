# Alerts for all families, most from the metrics of `lockstep check`. Their times assume a check every 30 minutes.
groups:
  - name: lockstep
    rules:
      - alert: LockstepNotReady
        # It's also 0 if something couldn't be checked.
        expr: lockstep_ready == 0
        # Two checks in a row.
        for: 50m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.family }} isn't ready, or couldn't be checked"
          description: 'To see why, run: lockstep check {{ $labels.family }}'

      - alert: LockstepOverdue
        expr: lockstep_password_overdue == 1
        for: 50m
        labels: { severity: warning }
        annotations:
          summary: "The schedule hasn't rotated the password of {{ $labels.family }}"
          description: "Read the log of the job lockstep-rotate, and run: lockstep check {{ $labels.family }}"

      - alert: LockstepNotScheduled
        # Such a family is never overdue.
        expr: lockstep_password_overdue unless lockstep_rotation_interval_seconds
        for: 50m
        labels: { severity: warning }
        annotations:
          summary: No schedule rotates the password of {{ $labels.family }}
          description: Set "every" for it in lockstep.yaml.

      - alert: LockstepRotationOpen
        # A check doesn't log in during a rotation. If yours take longer, raise this and the job's time limit.
        expr: lockstep_rotation_open == 1
        for: 6h
        labels: { severity: critical }
        annotations:
          summary: 'A rotation of {{ $labels.family }} has been open for 6 hours'
          description: 'To see where it is, run: lockstep rotate status {{ $labels.family }}'

      - alert: LockstepCheckMissing
        # A file and a Pushgateway keep their last metrics forever, so only their time shows that the job has stopped.
        # If several jobs report here, add an absent() with the labels of each.
        expr: >-
          time() - lockstep_check_timestamp_seconds > 90 * 60
          or lockstep_check_families == 0
          or absent(lockstep_check_timestamp_seconds)
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: No family is being checked, so the other alerts can't fire
          description: 'Read the log of the job lockstep-check, and run: lockstep check'

      # A check can't see the rotation's job. So these two read node_exporter's systemd collector, or kube-state-metrics.
      - alert: LockstepRotateMissing
        # It also fires if neither reports the job, because then LockstepRotateFailed can't.
        expr: >-
          absent(
            time() - node_systemd_timer_last_trigger_seconds{name="lockstep-rotate.timer"} < 26 * 3600
            or time() - kube_cronjob_status_last_schedule_time{cronjob="lockstep-rotate"} < 26 * 3600
          )
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: No start of the job lockstep-rotate was seen in 26 hours
          description: See whether its schedule is enabled, and whether node_exporter or kube-state-metrics reports it.

      - alert: LockstepRotateFailed
        expr: >-
          node_systemd_unit_state{name="lockstep-rotate.service", state="failed"} == 1
          or (
            kube_cronjob_status_last_schedule_time{cronjob="lockstep-rotate"}
            unless kube_cronjob_status_last_successful_time >= kube_cronjob_status_last_schedule_time
            unless kube_cronjob_status_active > 0
          )
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The last run of the job lockstep-rotate failed, or hung
          description: The end of its log names the families that need you, and their next commands.
