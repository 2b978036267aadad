# Scrapes the members, the gateways and the collector. The members' job is named `conclave-etcd` because etcd's
# upstream alerts and dashboards select `job=~".*etcd.*"`.
global:
  scrape_interval: 10s
  evaluation_interval: 10s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: conclave-etcd
    static_configs:
      - targets: ['node1:2381', 'node2:2381', 'node3:2381']
    # The optional services are scraped while they run.
    dns_sd_configs:
      - { names: [node4, node5], type: A, port: 2381 }
  - job_name: conclave-gateway
    static_configs:
      - targets: ['gateway1:2381', 'gateway2:2381']
    dns_sd_configs:
      - { names: [gateway3, gateway4], type: A, port: 2381 }
  - job_name: otel-collector
    static_configs:
      - targets: ['otel-collector:8888']
