image:
  # Build the image with 'make image' and push it to your registry.
  repository: selfheal
  # Defaults to the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Replaces RELEASE-selfheal as the name of the daemon's service account and other objects.
fullnameOverride: ""

# The user and group of all pods, or 'platform' if the platform assigns them, as OpenShift does.
userId: 65532

# The contents of selfheal.yaml. The chart sets 'store.folder' and 'http.listen', and with 'ha.enabled' also
# 'store.postgres', 'security.audit.key_directory' and 'high_availability.cluster'.
# The chart has no certificate or token to give. So while only pods can reach the Service, it writes two exceptions:
# 'http.allow_plain_http' unless you set 'http.tls', and 'http.allow_anonymous: [metrics]' unless you set 'http.metrics'.
# Another 'service.type' gets neither, and 'http.url' or an Istio gateway does not get the second.
# Without 'cluster' or 'clusters', the daemon monitors nothing.
config:
  kubernetes: { in_cluster: true }
  logging: { format: json }

# Your runbooks and their tests, as a mapping from file names to text. They are placed beside selfheal.yaml, so
# 'config.watch.runbooks' refers to them by file name.
runbooks: {}

secrets:
  # An existing Secret whose keys become environment variables, for ${NAME} in the configuration.
  env: ""
  # An existing Secret whose keys become files in /run/secrets/selfheal, such as SSH keys and certificates.
  files: ""

healer:
  # With false, the chart installs only the daemon's service account and roles, for daemons that the operator creates.
  enabled: true

# More than one needs 'ha.enabled'.
replicaCount: 1

ha:
  # Keeps the store in PostgreSQL, and runs the daemons as a StatefulSet that elects a leader.
  enabled: false
  # An existing Secret with the keys 'postgres-url' and 'audit-signing.key'.
  secret: ""

# The volume of the SQLite store, which 'helm uninstall' keeps. It is not used with 'ha.enabled'.
persistence:
  size: 5Gi
  # Defaults to the cluster's default class. SQLite needs block storage, not NFS.
  storageClass: ""
  existingClaim: ""

rbac:
  # The namespaces in which Kafka runs. In each, the daemon may read and evict pods, and read StatefulSets and
  # StrimziPodSets.
  namespaces: []
  # Also lets it scale the StatefulSets there.
  allowScaling: false

serviceAccount:
  annotations: {}

service:
  type: ClusterIP
  port: 9480

# Needs the Prometheus Operator.
serviceMonitor:
  enabled: false
  interval: 30s
  # The labels by which your Prometheus selects ServiceMonitors.
  labels: {}
  # How Prometheus verifies the certificate of 'config.http.tls'.
  tlsConfig: {}
  # The token of 'config.http.metrics', as { credentials: { name: SECRET, key: KEY } }.
  authorization: {}

# Needs Istio, with sidecar injection in the release's namespace.
istio:
  enabled: false
  # The gateways that expose the daemon outside the mesh, and its host names there.
  gateways: []
  hosts: []
  maxConnections: 1024

# Reconciles the KafkaHealer resources of the release's namespace.
operator:
  enabled: false
  resources:
    requests: { cpu: 10m, memory: 64Mi }
    limits: { memory: 256Mi }

resources:
  requests: { cpu: 100m, memory: 128Mi }
  limits: { memory: 1Gi }

podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
