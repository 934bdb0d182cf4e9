# Scrapes the three nodes and vizor of container/compose.yaml; replace the targets with your own.
# docs/operations/monitoring.md describes the metrics.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: graftd
    static_configs:
      - targets: ['node0:11000', 'node1:11000', 'node2:11000']
  - job_name: graftd-vizor
    static_configs:
      - targets: ['vizor:8090']
