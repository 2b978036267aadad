# Receives traces and metrics over OTLP/HTTP on port 4318, and logs a summary of the traces. To store traces, add
# an exporter (such as `otlphttp` for Tempo or Jaeger) to the traces pipeline.
# Members send to it with OTEL_EXPORTER_OTLP_ENDPOINT=http://otel-collector:4318.
receivers:
  otlp:
    protocols:
      http:
        endpoint: 0.0.0.0:4318

processors:
  memory_limiter:
    check_interval: 1s
    limit_mib: 256
  batch: {}

exporters:
  debug:
    verbosity: basic
  # Metric names already follow Prometheus conventions, so no suffixes are added.
  prometheus:
    endpoint: 0.0.0.0:9464
    translation_strategy: UnderscoreEscapingWithoutSuffixes
    resource_to_telemetry_conversion:
      enabled: true

service:
  telemetry:
    metrics:
      readers:
        - pull:
            exporter:
              prometheus:
                host: 0.0.0.0
                port: 8888
  pipelines:
    traces:
      receivers: [otlp]
      processors: [memory_limiter, batch]
      exporters: [debug]
    metrics:
      receivers: [otlp]
      processors: [memory_limiter, batch]
      exporters: [prometheus]
