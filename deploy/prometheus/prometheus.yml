# The configuration of Prometheus for a cluster that deploy/run_local_cluster.sh has started. It
# loads the alerts of alerts.yml. For your own cluster, replace the targets below by the
# --metrics-addr of your processes.
#
# docs/operate/monitoring.md has the command that starts Prometheus.
global:
  # Prometheus reads the metrics this often, so that an outage causes an alert within 30 seconds.
  # Each time takes only milliseconds.
  scrape_interval: 5s
  scrape_timeout: 4s
  evaluation_interval: 5s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: nokv-pd
    static_configs:
      - targets: ["127.0.0.1:9110", "127.0.0.1:9111", "127.0.0.1:9112"]
  - job_name: nokv-store
    static_configs:
      - targets: ["127.0.0.1:9101", "127.0.0.1:9102", "127.0.0.1:9103"]
  - job_name: nokv-gateway
    static_configs:
      - targets: ["127.0.0.1:9100"]

# alerting:
#   alertmanagers:
#     - static_configs:
#         - targets: ["127.0.0.1:9093"]
