# Tests for promtool, with given series. A mirror raises these alerts only if it does not catch up.
rule_files: [../../docs/prometheus-alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'ottla_mirror_lag_records{job="kafka",mirror="first"}', values: 90000-1000x30 60000x30}
      - {series: 'ottla_mirror_lag_seconds{job="kafka",mirror="first"}', values: 0+60x60}
      - {series: 'ottla_mirror_sync_problems{job="kafka",mirror="first"}', values: 1x60}
      - {series: 'ottla_mirror_lag_records{job="kafka",mirror="slow"}', values: 0+1000x60}
      - {series: 'ottla_mirror_lag_seconds{job="kafka",mirror="slow"}', values: 600x60}
    alert_rule_test:
      - alertname: OttlaMirrorLag
        eval_time: 25m
        exp_alerts:
          - &slow
            exp_labels: {severity: warning, job: kafka, mirror: slow}
            exp_annotations: {summary: Mirror slow is 10m 0s behind its source.}
      - {alertname: OttlaMirrorSyncProblems, eval_time: 25m}
      - alertname: OttlaMirrorLag
        eval_time: 45m
        exp_alerts:
          - *slow
          - exp_labels: {severity: warning, job: kafka, mirror: first}
            exp_annotations: {summary: Mirror first is 45m 0s behind its source.}
      - alertname: OttlaMirrorSyncProblems
        eval_time: 55m
        exp_alerts:
          - exp_labels: {severity: warning, job: kafka, mirror: first}
            exp_annotations:
              summary: Mirror first cannot copy some topics, groups, ACLs or schemas. Run ottla mirror --describe.
