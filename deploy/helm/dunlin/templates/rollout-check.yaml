{{- if eq (include "dunlin.updateStrategy" .) "RollingUpdate" -}}
{{- $name := include "dunlin.name" . -}}
# A rolling update ignores the disruption budget, and pods that are already down. This hook does not.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-rollout-check
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "dunlin.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    # A Job that has failed stays, for its log.
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  # Below Helm's default timeout. An image that cannot be pulled ends here, before any node is stopped.
  activeDeadlineSeconds: 270
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels:
        {{- include "dunlin.releaseLabels" . | nindent 8 }}
        app.kubernetes.io/component: rollout-check
    spec:
      {{- include "dunlin.pod" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: check
          {{- include "dunlin.container" . | nindent 10 }}
          args: [node, check-rollout, --replicas, {{ quote .Values.replicas }}]
          env:
            # Helm changes the ConfigMap after the hook, so this lists the present pods.
            # It is optional because Argo CD runs the hook before an install too.
            - name: DUNLIN_NODE
              valueFrom:
                configMapKeyRef: {name: {{ $name }}, key: join, optional: true}
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            requests: {cpu: 10m}
            limits: {memory: 128Mi}
{{- end }}
