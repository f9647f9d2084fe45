# Tests for promtool, with given series. Only a lasting incident fires, even if single runs miss it.
rule_files: [../../docs/prometheus-alerts.yml]
tests:
  - interval: 1m
    input_series:
      - series: 'ottla_doctor_finding{job="kafka",rule="group-slow",harm="stall",kind="group",subject="billing"}'
        values: 1x5 stale 1x10 stale
      - series: 'ottla_doctor_finding{job="kafka",rule="group-slow",harm="stall",kind="group",subject="brief"}'
        values: 1x2 stale
      - series: 'ottla_doctor_finding{job="kafka",rule="partition-hot",harm="advice",kind="topic",subject="orders"}'
        values: 1x40
      - {series: 'ottla_doctor_last_run_timestamp_seconds{job="kafka"}', values: 0x40 2460+60x10}
    alert_rule_test:
      - alertname: OttlaDoctorIncident
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, job: kafka, rule: group-slow, kind: group, subject: billing}
            exp_annotations: {summary: Finding group-slow for group billing. Run ottla doctor.}
      - {alertname: OttlaDoctorIncident, eval_time: 30m}
      - alertname: OttlaDoctorStopped
        eval_time: 38m
        exp_alerts:
          - exp_labels: {severity: warning, job: kafka}
            exp_annotations:
              summary: No node has completed the checks of ottla doctor for 30 minutes. Read the nodes' logs.
      - {alertname: OttlaDoctorStopped, eval_time: 45m}
