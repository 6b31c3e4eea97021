# The chart's values that neither the defaults nor docs/kubernetes.md exercise, for check-chart.sh.
image: {tag: "1", pullPolicy: Always, pullSecrets: [registry]}
replicas: 1
autoInit: false
readiness: {quorum: always}
joinToken: {existingSecret: token}
config: {replication_factor: 1, zone: a, events: {window: 1d}, http: {hosts: "events.example,db.example"}}
zoneLabel: ""
persistence: {storageClass: ssd}
service: {type: LoadBalancer, annotations: {example.com/internal: "true"}}
spread: {zones: DoNotSchedule, hosts: DoNotSchedule}
backup: {destination: /backup/dunlin, existingClaim: backups, serviceAccountName: backup}
nodeSelector: {disk: ssd}
tolerations: [{key: database, operator: Exists}]
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: Exists}]}]
priorityClassName: database
podAnnotations: {prometheus.io/port: "7483"}
podLabels: {team: harbour}
extraEnv: [{name: GOGC, value: "200"}]
extraVolumes: [{name: tls, secret: {secretName: tls}}]
extraVolumeMounts: [{name: tls, mountPath: /etc/dunlin/tls, readOnly: true}]
