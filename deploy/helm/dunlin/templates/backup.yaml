{{- define "dunlin.backupContainer" -}}
{{ include "dunlin.container" . }}
envFrom:
  - secretRef: {name: {{ quote .Values.backup.existingSecret }}}
env:
  - name: DUNLIN_NODE
    {{- $pods := list }}
    {{- range until (min 3 (max 1 .Values.replicas) | int) }}
      {{- $pods = append $pods (printf "%s-%d.%s" (include "dunlin.name" $) . (include "dunlin.podDomain" $)) }}
    {{- end }}
    value: {{ join "," $pods }}
  - name: DUNLIN_CA
    value: /etc/dunlin/ca/ca.pem
terminationMessagePolicy: FallbackToLogsOnError
resources: {{- toYaml .Values.backup.resources | nindent 2 }}
volumeMounts:
  - {name: ca, mountPath: /etc/dunlin/ca, readOnly: true}
  - {name: tmp, mountPath: /tmp}
  {{- if .Values.backup.existingClaim }}
  - {name: backup, mountPath: /backup}
  {{- end }}
{{- end -}}

{{- with .Values.backup -}}
{{- if and (not .destination) (or .existingSecret .existingClaim) -}}
  {{- fail "backup.destination is not set, so there would be no backups: give s3://BUCKET/PATH, or a directory under /backup" -}}
{{- end -}}
{{- if .destination -}}
{{- if not .existingSecret -}}
  {{- fail "backup.existingSecret is not set: name a Secret with DUNLIN_USER, DUNLIN_PASSWORD and ca.pem (docs/kubernetes.md)" -}}
{{- end -}}
{{- if not (or (hasPrefix "s3://" .destination) (and .existingClaim (printf "%s/" (clean .destination) | hasPrefix "/backup/"))) -}}
  {{- fail (printf "backup.destination is %q, which would not outlive the pod: give s3://BUCKET/PATH, or a directory under /backup with backup.existingClaim" .destination) -}}
{{- end -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "dunlin.name" $ }}-backup
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "dunlin.labels" $ | nindent 4 }}
spec:
  schedule: {{ quote .schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # An interrupted backup resumes.
      backoffLimit: 3
      # Exit code 5 is damage in earlier backups, which a repeat would hide: it checks other files.
      podFailurePolicy:
        rules:
          - action: FailJob
            onExitCodes: {containerName: create, operator: In, values: [5]}
      template:
        metadata:
          labels:
            {{- include "dunlin.releaseLabels" $ | nindent 12 }}
            app.kubernetes.io/component: backup
        spec:
          {{- include "dunlin.pod" $ | nindent 10 }}
          {{- with .serviceAccountName }}
          serviceAccountName: {{ quote . }}
          {{- end }}
          restartPolicy: Never
          # In this order, old backups are pruned only after a new one has succeeded.
          initContainers:
            - name: create
              args: [backup, create, {{ quote .destination }}]
              {{- include "dunlin.backupContainer" $ | nindent 14 }}
          containers:
            - name: prune
              args: [backup, prune, {{ quote .destination }}, --keep, {{ quote .keep }}{{ with .keepEvents }}, --keep-events, {{ quote . }}{{ end }}]
              {{- include "dunlin.backupContainer" $ | nindent 14 }}
          volumes:
            - name: ca
              secret:
                secretName: {{ quote .existingSecret }}
                items: [{key: ca.pem, path: ca.pem}]
            - name: tmp
              emptyDir: {}
            {{- with .existingClaim }}
            - name: backup
              persistentVolumeClaim: {claimName: {{ quote . }}}
            {{- end }}
{{- end -}}
{{- end }}
