# The configuration of Prometheus for ../docker-compose.secure.yml. It is ../docker-prometheus.yml with
# TLS. Prometheus authenticates as the user prometheus, with a certificate.
global:
  scrape_interval: 5s
  scrape_timeout: 4s
  evaluation_interval: 5s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: nokv-pd
    scheme: https
    tls_config: &tls
      ca_file: /etc/prometheus/tls/ca.pem
      cert_file: /etc/prometheus/tls/prometheus.pem
      key_file: /etc/prometheus/tls/prometheus-key.pem
    static_configs:
      - targets: ["nokv-pd:9100", "nokv-pd2:9100", "nokv-pd3:9100"]
  - job_name: nokv-store
    scheme: https
    tls_config: *tls
    static_configs:
      - targets: ["nokv-node1:9100", "nokv-node2:9100", "nokv-node3:9100"]
  - job_name: nokv-gateway
    scheme: https
    tls_config: *tls
    static_configs:
      - targets: ["nokv-redis:9100", "nokv-redis2:9100"]
