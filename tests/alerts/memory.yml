# Tests for promtool, with given series, because a real node cannot be made to pause for a chosen time.
# Node a has the condition from the start, and recovers. Node b stays just below the threshold.
rule_files: [../../docs/prometheus-alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'ottla_gc_longest_pause_seconds{job="kafka",instance="a"}', values: 0.7 0.01x20}
      - {series: 'ottla_gc_longest_pause_seconds{job="kafka",instance="b"}', values: 0.4x20}
    alert_rule_test:
      - alertname: OttlaLongGcPause
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, job: kafka, instance: a}
            exp_annotations: {summary: A garbage collection stopped a for 700ms.}
      - {alertname: OttlaLongGcPause, eval_time: 10m}
  - interval: 1m
    input_series:
      - {series: 'dotnet_gc_pause_time_seconds_total{job="kafka",instance="a"}', values: 0+12x19 240x20}
      - {series: 'dotnet_gc_pause_time_seconds_total{job="kafka",instance="b"}', values: 0+5x40}
      - {series: 'dotnet_gc_pause_time_seconds_total{job="shop",instance="not-ottla"}', values: 0+12x40}
      - {series: 'ottla_health_demotions{job="kafka",instance="a"}', values: 0x40}
      - {series: 'ottla_health_demotions{job="kafka",instance="b"}', values: 0x40}
    alert_rule_test:
      - alertname: OttlaGcPausedTimeHigh
        eval_time: 18m
        exp_alerts:
          - exp_labels: {severity: warning, job: kafka, instance: a}
            exp_annotations: {summary: Garbage collections stop a for 20% of the time.}
      - {alertname: OttlaGcPausedTimeHigh, eval_time: 30m}
  - interval: 1m
    input_series:
      - series: 'dotnet_gc_last_collection_heap_size_bytes{job="kafka",instance="a",gc_heap_generation="gen2"}'
        values: 500x20
      - series: 'dotnet_gc_last_collection_heap_size_bytes{job="kafka",instance="a",gc_heap_generation="loh"}'
        values: 400x10 100x10
      - series: 'dotnet_gc_last_collection_heap_size_bytes{job="kafka",instance="b",gc_heap_generation="gen2"}'
        values: 800x20
      - {series: 'ottla_gc_heap_limit_bytes{job="kafka",instance="a"}', values: 1000x20}
      - {series: 'ottla_gc_heap_limit_bytes{job="kafka",instance="b"}', values: 1000x20}
    alert_rule_test:
      - alertname: OttlaHeapNearLimit
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, job: kafka, instance: a}
            exp_annotations: {summary: The heap of a is at 90% of its limit.}
      - {alertname: OttlaHeapNearLimit, eval_time: 15m}
