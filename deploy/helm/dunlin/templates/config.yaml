{{- $name := include "dunlin.name" . -}}
{{- $pods := list -}}
{{- range until (int .Values.replicas) -}}
  {{- $pods = append $pods (printf "%s-%d.%s" $name . (include "dunlin.podDomain" $)) -}}
{{- end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "dunlin.labels" . | nindent 4 }}
data:
  dunlin.yaml: |
    {{- include "dunlin.config" . | nindent 4 }}
  # All pods are listed, so that "dunlin init" refuses while any may belong to a cluster.
  # The list is not in dunlin.yaml or the pod template, so that scaling restarts no pod.
  join: {{ join "," $pods | quote }}
