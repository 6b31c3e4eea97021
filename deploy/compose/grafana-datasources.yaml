# This file follows Grafana's documentation, and Grafana has never read it: see docs/tested.md.
apiVersion: 1
datasources:
  - {name: Prometheus, type: prometheus, access: proxy, url: "http://prometheus:9090", isDefault: true}
  - name: Dunlin events
    type: loki
    access: proxy
    # Queries read at quorum. For another level, end the URL with a path such as /r/one.
    url: https://n1:7480
    basicAuth: true
    basicAuthUser: grafana
    # With this header on every request, "show context" has the lines of all levels.
    jsonData: {tlsAuthWithCACert: true, httpHeaderName1: X-Loki-Response-Encoding-Flags}
    # Grafana takes the variables from its environment: see the top of compose.yaml.
    secureJsonData:
      httpHeaderValue1: categorize-labels
      basicAuthPassword: $EVENTS_PASSWORD
      tlsCACert: $EVENTS_CA
