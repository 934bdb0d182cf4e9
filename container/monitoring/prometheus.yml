# Scrapes the three nodes and vizor of container/compose.yaml; put your own addresses in their place.
# docs/operations/monitoring.md says what the metrics mean.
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
