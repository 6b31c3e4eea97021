{{- $name := include "dunlin.name" . -}}
{{- $factor := dig "replication_factor" 3 .Values.config | int -}}
{{- if and (gt (int .Values.replicas) 0) (lt (int .Values.replicas) $factor) -}}
  {{- fail (printf "replicas is %d, but each row has %d replicas: raise replicas, or set config.replication_factor" (int .Values.replicas) $factor) -}}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "dunlin.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.replicas }}
  # A lone pod has no quorum, and never becomes ready. With this policy an update restarts the highest
  # pod even if another one is down: rollout-check.yaml refuses such an upgrade.
  podManagementPolicy: Parallel
  # Older releases of Kubernetes ignore this with Parallel. The hook's --steady must exceed it.
  minReadySeconds: 15
  {{- if eq (include "dunlin.updateStrategy" .) "OnDelete" }}
  # The null removes the default that the API server has filled in, which OnDelete does not allow.
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  {{- else }}
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}
  {{- end }}
  selector:
    matchLabels: {{- include "dunlin.nodeLabels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "dunlin.nodeLabels" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      annotations:
        checksum/config: {{ include "dunlin.config" . | sha256sum | quote }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "dunlin.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ .Values.spread.zones }}
          labelSelector:
            matchLabels: {{- include "dunlin.nodeLabels" . | nindent 14 }}
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: {{ .Values.spread.hosts }}
          labelSelector:
            matchLabels: {{- include "dunlin.nodeLabels" . | nindent 14 }}
      containers:
        - name: dunlin
          {{- include "dunlin.container" . | nindent 10 }}
          args: [serve, --config, /etc/dunlin/config/dunlin.yaml]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: DUNLIN_ADVERTISE_HOST
              value: $(POD_NAME).{{ include "dunlin.podDomain" . }}
            - name: DUNLIN_JOIN
              valueFrom:
                configMapKeyRef: {name: {{ $name }}, key: join}
            # In the environment, so that commands in "kubectl exec" find the node and its admin.key.
            - name: DUNLIN_DATA_DIR
              value: /data/dunlin
            {{- with .Values.zoneLabel }}
            - name: DUNLIN_ZONE
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['{{ . }}']"}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: http, containerPort: 7480}
            - {name: internode, containerPort: 7481}
            - {name: gossip, containerPort: 7482}
            - {name: gossip-udp, containerPort: 7482, protocol: UDP}
            - {name: admin, containerPort: 7483}
            - {name: cql, containerPort: 9042}
          # A restart helps no node that waits for the others, so this probe is patient: one day.
          startupProbe:
            {{- if .Values.autoInit }}
            # Only the pod can read its admin.key, and the image has no shell to retry in.
            exec:
              command: [/usr/bin/dunlin, init]
            {{- else }}
            httpGet: {path: /healthz, port: admin}
            {{- end }}
            periodSeconds: 5
            timeoutSeconds: 60
            failureThreshold: 17280
          # The disruption budget counts ready pods as replicas, so a pod that lacks its data must not be ready.
          # It fills all the same, because the headless Service publishes it.
          readinessProbe:
            {{- /* An upgrade with --reuse-values may lack the whole group. */}}
            {{- if eq ((.Values.readiness).quorum | default "once") "once" }}
            httpGet: {path: "/readyz?data=true&quorum_once=true", port: admin}
            {{- else }}
            httpGet: {path: "/readyz?data=true", port: admin}
            {{- end }}
            periodSeconds: 3
            timeoutSeconds: 3
            failureThreshold: 2
          livenessProbe:
            httpGet: {path: /healthz, port: admin}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          terminationMessagePolicy: FallbackToLogsOnError
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /etc/dunlin/config, readOnly: true}
            - {name: join, mountPath: /etc/dunlin/join, readOnly: true}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: config
          configMap: {name: {{ $name }}}
        - name: join
          secret:
            secretName: {{ default (printf "%s-join" $name) .Values.joinToken.existingSecret | quote }}
            items: [{key: token, path: token}]
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ quote .Values.persistence.size }}
