global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files: [/etc/prometheus/alerts.yaml]
scrape_configs:
  - job_name: dunlin
    static_configs:
      - targets: ["n1:7483", "n2:7483", "n3:7483"]
