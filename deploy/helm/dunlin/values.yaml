# This chart has never run on a real Kubernetes cluster: see docs/tested.md.

image:
  # Required. No image is published: push the one from "make dist" to your registry, and name it here.
  repository: ""
  # The default is the chart's appVersion. In the chart from "make dist", that is the image's version.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# Raise this to add nodes. Before you lower it, decommission the pods that will go: see docs/kubernetes.md.
replicas: 3

# With RollingUpdate, an upgrade restarts the pods one at a time, and a hook refuses it while that could
# take a second replica down. With OnDelete there is no hook, and a pod changes only when you delete it.
# Use that for an upgrade which repairs broken pods: see docs/kubernetes.md.
updateStrategy: RollingUpdate

# Run "dunlin init" as each pod's startup probe. It bootstraps a cluster only if all pods respond and
# all their volumes are empty. Turn it off to run the command yourself, or to be sure that a cluster
# which has lost all its volumes does not come back empty.
autoInit: true

readiness:
  # When a pod needs a quorum to be ready. It always needs its data. See docs/kubernetes.md.
  #   once:   after its start. It then stays in the Service without one, and serves the levels one and any.
  #   always: a pod that is cut off leaves the Service. Without any quorum, clients reach no pod.
  quorum: once

joinToken:
  # A Secret whose key "token" has at least 26 random characters. If empty, the chart generates one.
  existingSecret: ""

# Dunlin's settings, as in dunlin.yaml: see docs/reference/configuration.md. A change restarts the pods
# one at a time. The chart sets the addresses and directories, and adds its Services to http.hosts.
config:
  # The width of the events' time windows, from 1h to 7d (the default). Choose it before the install,
  # because a cluster keeps its width: see docs/plan.md.
  # events:
  #   window: 1d
  memory:
    # Of resources.limits.memory. The rest is headroom and page cache.
    budget: 25%
  shutdown:
    # A terminating pod keeps serving for this long, while it is removed from the Service.
    delay: 10s
  log:
    format: json

# This must exceed shutdown.delay plus stop_timeout (15s) plus 30s, when a stuck node exits by itself.
terminationGracePeriodSeconds: 60

# Kubernetes requests as much memory as the limit, unless you set requests.memory.
resources:
  requests:
    cpu: "1"
  limits:
    memory: 2Gi

# Kubernetes cannot change these after the install. To grow a volume, edit its claim.
persistence:
  size: 100Gi
  # Empty means the default class. Prefer SSDs, and volumeBindingMode: WaitForFirstConsumer.
  storageClass: ""

# The Service for clients, with the HTTP API and CQL.
service:
  type: ClusterIP
  annotations: {}

clusterDomain: cluster.local

# DoNotSchedule or ScheduleAnyway. The defaults also work on one machine, and without zones.
spread:
  zones: ScheduleAnyway
  hosts: ScheduleAnyway

# The pod label that gives a node its zone, so that replicas are placed in distinct zones. Kubernetes
# copies this one from the machine since 1.35. Where pods lack it, or if this is empty, all nodes are in
# one zone. A member whose zone changes does not start: see docs/kubernetes.md.
zoneLabel: topology.kubernetes.io/zone

# It counts ready pods. With readiness.quorum: once, those include a pod that is cut off from the others.
podDisruptionBudget:
  enabled: true
  maxUnavailable: 1

monitoring:
  # These two need the Prometheus Operator.
  serviceMonitor: false
  rules: false
  # For the ServiceMonitor: a Secret with DUNLIN_USER and DUNLIN_PASSWORD of a user with --monitor, and ca.pem.
  # You can create it after the install. It is required, unless config.metrics.public or config.insecure is set.
  existingSecret: ""
  # Labels for the ServiceMonitor and the rules, by which your Prometheus selects them, such as {release: kube-prometheus-stack}.
  labels: {}
  # A ConfigMap with the label grafana_dashboard, for Grafana's sidecar.
  dashboard: false

backup:
  # s3://BUCKET/PATH, or /backup/NAME with existingClaim. If empty, there is no CronJob.
  destination: ""
  schedule: "0 3 * * *"
  keep: 30d
  # How long to keep events for "dunlin query --archive", such as 365d. The destination remembers it.
  keepEvents: ""
  # A Secret with DUNLIN_USER and DUNLIN_PASSWORD of an administrator, ca.pem, and any AWS_* variables.
  existingSecret: ""
  # A PersistentVolumeClaim to mount at /backup.
  existingClaim: ""
  # A ServiceAccount that has a cloud role, in place of AWS keys.
  serviceAccountName: ""
  resources:
    requests:
      cpu: 500m
    limits:
      memory: 512Mi

# These apply to the nodes, the backup and the upgrade hook.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  # Otherwise each mount would make the node's private files accessible to the group.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
nodeSelector: {}
tolerations: []

# These apply to the nodes.
affinity: {}
priorityClassName: ""
podAnnotations: {}
podLabels: {}
extraEnv: []
# For example a Secret with the files of config.tls.
extraVolumes: []
extraVolumeMounts: []

fullnameOverride: ""
