{{- $labels := merge (include "dunlin.labels" . | fromYaml) .Values.monitoring.labels | toYaml -}}
{{- if .Values.monitoring.serviceMonitor }}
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
