global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files: [/etc/prometheus/alerts.yaml]
scrape_configs:
  - job_name: dunlin
    # The top of compose.yaml says how to write these two files.
    scheme: https
    tls_config: {ca_file: login/ca.pem}
    basic_auth: {username: prometheus, password_file: login/password}
    static_configs:
      - targets: ["n1:7483", "n2:7483", "n3:7483"]
