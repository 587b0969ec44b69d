# An OpenTelemetry collector that receives quorumlock's metrics and traces, and serves the metrics to Prometheus on port 8889.
receivers:
  otlp: {protocols: {http: {endpoint: "0.0.0.0:4318"}}}
exporters:
  prometheus: {endpoint: "0.0.0.0:8889"}
  debug: {}
service:
  pipelines:
    metrics: {receivers: [otlp], exporters: [prometheus]}
    traces: {receivers: [otlp], exporters: [debug]}
