# For "promtool test rules". Checks report at minutes 0, 30, 60 and so on.
rule_files: [../../deploy/systemd/alerts.yaml]
tests:
  - name: one bad check fires nothing, and a second one fires for its family
    interval: 1m
    input_series:
      - { series: 'lockstep_needs_attention{family="once"}', values: 1+0x29 0+0x30 }
      - { series: 'lockstep_needs_attention{family="twice"}', values: 1+0x60 }
      - { series: 'lockstep_check_timestamp_seconds{family="twice"}', values: 0+0x60 }
    promql_expr_test:
      - expr: &fired count by (alertname, family, hsm_region) (count_over_time(ALERTS{alertstate="firing"}[1d]))
        eval_time: 60m
        exp_samples: [{ labels: '{alertname="LockstepNotReady",family="twice"}', value: 1 }]

  - name: keys that differ in two checks fire a warning
    interval: 1m
    input_series:
      - { series: 'lockstep_keys_differ{family="once"}', values: 1+0x29 0+0x30 }
      - { series: 'lockstep_keys_differ{family="twice"}', values: 1+0x60 }
      - { series: 'lockstep_check_timestamp_seconds{family="twice"}', values: 0+0x60 }
    promql_expr_test:
      - expr: count by (family, severity) (count_over_time(ALERTS{alertstate="firing"}[1d]))
        eval_time: 60m
        exp_samples: [{ labels: '{family="twice",severity="warning"}', value: 1 }]

  - name: Regions that are stopped in turn fire nothing, and one that stays stopped fires
    interval: 1m
    input_series:
      - { series: 'lockstep_region_stopped{family="slow",hsm_region="us-east-1"}', values: 1+0x29 0+0x50 }
      - { series: 'lockstep_region_stopped{family="slow",hsm_region="eu-west-1"}', values: 0+0x29 1+0x29 0+0x20 }
      - { series: 'lockstep_region_stopped{family="hung",hsm_region="us-east-1"}', values: 1+0x80 }
      - { series: 'lockstep_check_timestamp_seconds{family="slow"}', values: 0+0x80 }
    promql_expr_test:
      - expr: *fired
        eval_time: 80m
        exp_samples: [{ labels: '{alertname="LockstepStopped",family="hung",hsm_region="us-east-1"}', value: 1 }]

  - name: a Region that refuses its password fires at once
    interval: 1m
    input_series:
      - { series: 'lockstep_region_works{family="a",hsm_region="us-east-1"}', values: '1' }
      - { series: 'lockstep_region_works{family="a",hsm_region="eu-west-1",region="us-east-1"}', values: '0' }
      - { series: 'lockstep_check_timestamp_seconds{family="a"}', values: '0' }
    promql_expr_test:
      - expr: *fired
        eval_time: 1m
        exp_samples: [{ labels: '{alertname="LockstepNotWorking",family="a",hsm_region="eu-west-1"}', value: 1 }]
    alert_rule_test:
      - alertname: LockstepNotWorking
        eval_time: 1m
        exp_alerts:
          # "region" is that of the host that Prometheus scrapes.
          - exp_labels: { severity: critical, family: a, hsm_region: eu-west-1, region: us-east-1 }
            exp_annotations:
              summary: eu-west-1 refuses the password of a
              description: 'To see what to do, run: lockstep check a'

  - name: a Pushgateway that restarts right after a push fires nothing
    interval: 1m
    input_series:
      - { series: 'lockstep_needs_attention{family="a"}', values: 0+0x60 stale _x28 0+0x29 }
      - series: lockstep_check_timestamp_seconds{family="a"}
        values: 0+0x29 1800+0x29 3600 stale _x28 5400+0x29
    promql_expr_test: [{ expr: *fired, eval_time: 119m, exp_samples: [] }]

  - name: a family whose checks stop fires, although another one's go on
    interval: 1m
    input_series:
      - { series: 'lockstep_check_timestamp_seconds{family="a"}', values: 0+0x95 }
      - { series: 'lockstep_check_timestamp_seconds{family="b"}', values: 0+60x95 }
    promql_expr_test:
      - expr: *fired
        eval_time: 95m
        exp_samples: [{ labels: '{alertname="LockstepCheckMissing",family="a"}', value: 1 }]

  - name: metrics that stay away fire
    interval: 1m
    input_series: [{ series: 'lockstep_check_timestamp_seconds{family="a"}', values: 0 stale }]
    promql_expr_test:
      - expr: *fired
        eval_time: 95m
        exp_samples: [{ labels: '{alertname="LockstepCheckMissing"}', value: 1 }]
