# The configuration of Prometheus for the containers of docker-compose.yml. The alerts in
# prometheus/alerts.yml use these job names.
global:
  scrape_interval: 5s
  scrape_timeout: 4s
  evaluation_interval: 5s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: nokv-pd
    static_configs:
      - targets: ["nokv-pd:9100", "nokv-pd2:9100", "nokv-pd3:9100"]
  - job_name: nokv-store
    static_configs:
      - targets: ["nokv-node1:9100", "nokv-node2:9100", "nokv-node3:9100"]
  - job_name: nokv-gateway
    static_configs:
      - targets: ["nokv-redis:9100", "nokv-redis2:9100"]
