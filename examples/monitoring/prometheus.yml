# One job for each cluster, with every member as a target. docs/monitoring.md says where the certificates come from.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files: [rules.yml]
scrape_configs:
- job_name: seedbed
  metrics_path: /1.0/metrics
  scheme: https
  tls_config:
    cert_file: metrics.crt
    key_file: metrics.key
    ca_file: cluster.crt
    server_name: localhost  # a name in the certificate that a cluster makes for itself
  static_configs:
  - targets: ["10.93.0.1:8443", "10.93.0.2:8443", "10.93.0.3:8443"]
