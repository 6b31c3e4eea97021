# This file follows Grafana's documentation, and Grafana has never read it: see docs/tested.md.
apiVersion: 1
providers:
  - {name: dunlin, type: file, options: {path: /etc/grafana/dashboards}}
