{{- if not .Values.joinToken.existingSecret -}}
{{- $name := printf "%s-join" (include "dunlin.name" .) -}}
{{- /* An upgrade keeps the token. Tools that cannot look it up replace it, which members do not mind. */ -}}
{{- $current := dig "data" "token" "" (lookup "v1" "Secret" .Release.Namespace $name) -}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "dunlin.labels" . | nindent 4 }}
data:
  token: {{ $current | default (randAlphaNum 40 | b64enc) | quote }}
{{- end }}
