apiVersion: v1
kind: Service
metadata:
  name: {{ include "dunlin.name" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "dunlin.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "dunlin.nodeLabels" . | nindent 4 }}
  ports:
    - {name: http, port: 7480, targetPort: http}
    - {name: cql, port: 9042, targetPort: cql}
---
# Gives each pod a name that follows it to a new address. It is not for clients: it lists unready pods too.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "dunlin.name" . }}-nodes
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "dunlin.labels" . | nindent 4 }}
    app.kubernetes.io/component: node
spec:
  clusterIP: None
  # Nodes must find each other before any of them can be ready.
  publishNotReadyAddresses: true
  selector: {{- include "dunlin.nodeLabels" . | nindent 4 }}
  ports:
    - {name: http, port: 7480, targetPort: http}
    - {name: internode, port: 7481, targetPort: internode}
    - {name: gossip, port: 7482, targetPort: gossip}
    - {name: gossip-udp, port: 7482, targetPort: gossip-udp, protocol: UDP}
    - {name: admin, port: 7483, targetPort: admin}
    - {name: cql, port: 9042, targetPort: cql}
