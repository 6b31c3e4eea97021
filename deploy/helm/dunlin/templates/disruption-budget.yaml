{{- if .Values.podDisruptionBudget.enabled -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "dunlin.name" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "dunlin.labels" . | nindent 4 }}
spec:
  maxUnavailable: {{ .Values.podDisruptionBudget.maxUnavailable }}
  selector:
    matchLabels: {{- include "dunlin.nodeLabels" . | nindent 6 }}
{{- end }}
