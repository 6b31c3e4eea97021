{{- $labels := merge (include "dunlin.labels" . | fromYaml) .Values.monitoring.labels | toYaml -}}
{{- if .Values.monitoring.serviceMonitor }}
{{- $flat := dict }}
{{- include "dunlin.flatten" (dict "group" .Values.config "prefix" "" "flat" $flat) }}
{{- $yes := list "true" "t" "1" "yes" "on" }}
{{- $insecure := has (dig "insecure" "value" "" $flat | toString | lower) $yes }}
{{- $public := has (dig "metrics.public" "value" "" $flat | toString | lower) $yes }}
{{- $secret := .Values.monitoring.existingSecret }}
{{- if not (or $secret $public $insecure) }}
  {{- fail "monitoring.existingSecret is not set, so every scrape would get 401: name a Secret with DUNLIN_USER, DUNLIN_PASSWORD and ca.pem (docs/kubernetes.md), or set config.metrics.public" }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "dunlin.name" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- $labels | nindent 4 }}
spec:
  # Only the headless Service has these labels. It lists each node once, ready or not.
  selector:
    matchLabels: {{- include "dunlin.nodeLabels" . | nindent 6 }}
  endpoints:
    - port: admin
      interval: 15s
      {{- if $secret }}
      basicAuth:
        username: {name: {{ quote $secret }}, key: DUNLIN_USER}
        password: {name: {{ quote $secret }}, key: DUNLIN_PASSWORD}
      {{- if not $insecure }}
      scheme: https
      tlsConfig:
        ca:
          secret: {name: {{ quote $secret }}, key: ca.pem}
        # Prometheus calls a pod by its IP address, which its certificate lacks.
        serverName: {{ include "dunlin.serviceHost" . }}
      {{- end }}
      {{- end }}
      # An address changes with each restart, and would begin new series.
      relabelings:
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
{{- end }}
{{- if .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "dunlin.name" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- $labels | nindent 4 }}
spec: {{- .Files.Get "files/alerts.yaml" | required "the chart lacks files/alerts.yaml" | nindent 2 }}
{{- end }}
{{- if .Values.monitoring.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "dunlin.name" . }}-dashboard
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "dunlin.labels" . | nindent 4 }}
    grafana_dashboard: "1"
data:
  dunlin.json: {{ .Files.Get "files/dunlin.json" | required "the chart lacks files/dunlin.json" | toJson }}
{{- end }}
