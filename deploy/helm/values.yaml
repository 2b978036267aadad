# See docs/guides/operators/helm.md.
#
# Three values have no fixed default: tls.enabled, auth.enabled and members.flags.auto-compaction-retention.
# A new release gets true, true and 1h, and an existing one keeps what it runs with. If the chart cannot see that,
# as with `helm template`, it fails until you set them.

# The prefix of all object names. Defaults to the release name, followed by "-conclave" unless it contains
# that word. This value and clusterDomain are part of the members' URLs, and cannot change after installation.
fullnameOverride: ''
clusterDomain: cluster.local

image:
  repository: conclave
  # Defaults to the chart's appVersion.
  tag: ''
  # Takes precedence over the tag, as in sha256:...
  digest: ''
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

members:
  # From 1 to 9. Change it with `helm upgrade`, which also updates the membership, not with `kubectl scale`.
  replicas: 3
  # Flags of conclave-node without the leading dashes, such as `auto-compaction-retention: 1h`.
  flags: {}
  # How long all members run a new release before the upgrade is finalized, such as 24h, or never. A downgrade
  # is possible until then. Defaults to the member's default.
  autoFinalizeAfter: ''
  # Allows an upgrade that restarts a member of a cluster that has no quorum without it, such as a cluster of 2.
  allowDowntime: false
  # A member sizes its caches from the memory limit.
  resources:
    requests: { cpu: 100m, memory: 512Mi }
    limits: { memory: 512Mi }
  # Kubernetes does not allow these settings to change after installation.
  persistence:
    size: 8Gi
    # Defaults to the cluster's default storage class.
    storageClass: ''
  # Topology spread constraints. The chart adds the label selector.
  topologySpread:
    - topologyKey: kubernetes.io/hostname
      maxSkew: 1
      whenUnsatisfiable: DoNotSchedule
      nodeTaintsPolicy: Honor
    - topologyKey: topology.kubernetes.io/zone
      maxSkew: 1
      whenUnsatisfiable: ScheduleAnyway
  # Fields that override those of the chart's probes, such as `liveness: { timeoutSeconds: 20 }`.
  probes: { startup: {}, liveness: {}, readiness: {} }
  # Allows one eviction at a time, and none in a cluster of 1 or 2.
  podDisruptionBudget: true
  podAnnotations: {}
  podLabels: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ''
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []

# The settings have the same meaning as for members.
gateways:
  # With 0, the client Service selects the members.
  replicas: 2
  # Flags of conclave-gateway.
  flags: {}
  resources:
    requests: { cpu: 100m, memory: 256Mi }
    limits: { memory: 256Mi }
  topologySpread:
    - topologyKey: kubernetes.io/hostname
      maxSkew: 1
      whenUnsatisfiable: ScheduleAnyway
    - topologyKey: topology.kubernetes.io/zone
      maxSkew: 1
      whenUnsatisfiable: ScheduleAnyway
  probes: { startup: {}, liveness: {}, readiness: {} }
  podDisruptionBudget: true
  podAnnotations: {}
  podLabels: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ''
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []

# The Service that clients connect to.
service:
  type: ClusterIP
  port: 2379
  annotations: {}

# How long a terminating pod behind that Service continues to serve, while Kubernetes stops routing to it.
shutdownDelaySeconds: 5

# The members' service account. Annotate it to give them a cloud identity for backups.
serviceAccount:
  create: true
  name: ''
  annotations: {}

# Any user except root works. On OpenShift, set runAsUser, runAsGroup and fsGroup to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
containerSecurityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }

tls:
  # Applies to clients and peers, and cannot be turned off again. The chart generates the
  # certificates unless existingSecret or certManager.issuerRef is set.
  # enabled: true

  # Also accepts connections without TLS. Use it only while you turn on TLS in a running cluster.
  allowPlaintext: false
  # Requires a certificate from clients. Its common name is the user name.
  clientCertAuth: true
  # Additional DNS names and IP addresses for the server certificate.
  extraDnsNames: []
  extraIpAddresses: []
  # The validity of generated and cert-manager certificates.
  days: 365
  # Increase it to renew generated certificates with the same CA.
  revision: 1
  # A Secret with tls.crt, tls.key and ca.crt.
  existingSecret: ''
  certManager:
    # An issuer that provides ca.crt, such as { name: my-ca, kind: ClusterIssuer }.
    issuerRef: {}

auth:
  # Creates the user root and enables authentication.
  # enabled: true

  # A Secret with the root password. If empty, the chart generates one.
  existingSecret: ''
  passwordKey: password

access:
  # The roles, users, quotas and initial keys for `conclavectl apply`, which runs after every installation, upgrade
  # and rollback. If the chart or cert-manager issues the certificates, each user gets one in the Secret NAME-user-USER.
  declaration: {}
  # A Secret whose keys the users name in passwordFile.
  passwordSecret: ''
  # A declaration with users or roles needs one of these two. prune deletes the users, roles and limits that the
  # declaration omits. keepUndeclared keeps them, so a user that you remove from the declaration keeps its access.
  prune: false
  keepUndeclared: false

backup:
  # Enables continuous backup, as in s3://bucket/prefix. If it holds a backup and all volumes are empty, the members
  # wait until restoreFrom is set to the same URL.
  url: ''
  # A new cluster starts from the latest point of the backup at this URL. An existing cluster ignores it.
  # Without a backup there, the members wait. If it equals url, `conclavectl backup init` permits one empty start.
  restoreFrom: ''
  # How long restore points are retained, such as 168h. Defaults to the member's default.
  maxAge: ''
  # A Secret whose keys become environment variables, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
  credentialsSecret: ''
  # A Secret whose entry `key` encrypts the backup.
  encryptionSecret: ''

# Makes this release a standby of another one, with members.replicas=1. See docs/guides/operators/membership.md.
standby:
  # The members of the primary, as in its ConfigMap: NAME-0=URL,NAME-1=URL.
  of: ''
  # The cluster token of the primary, which is NAME.NAMESPACE.
  token: ''

# The change feed to NATS JetStream. Set the other --feed-* flags in members.flags.
feed:
  # Enables the feed, as in [nats://nats:4222].
  natsUrls: []
  # A Secret whose entry `token` holds a token or user:password.
  tokenSecret: ''
  # A Secret whose entry `creds` holds a NATS credentials file.
  credsSecret: ''

# Runs a discovery service, through which members find each other instead of through --initial-cluster.
discovery:
  enabled: false
  # A Secret whose entry `token` holds the discovery token. If empty, the chart generates one.
  existingSecret: ''
  # Flags of conclave-discovery.
  flags: {}
  resources:
    requests: { cpu: 10m, memory: 128Mi }
    limits: { memory: 128Mi }
  persistence:
    size: 1Gi
    storageClass: ''
  podAnnotations: {}
  podLabels: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ''

# The Job that removes members before a scale-down. The Jobs that check an upgrade also get its labels and annotations.
scaleDownJob:
  resources:
    requests: { cpu: 10m, memory: 128Mi }
    limits: { memory: 128Mi }
  podAnnotations: {}
  podLabels: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ''

monitoring:
  # These two require the Prometheus Operator.
  serviceMonitor:
    enabled: false
    interval: 30s
    labels: {}
  prometheusRule:
    enabled: false
    labels: {}
  # A ConfigMap for Grafana's dashboard sidecar.
  dashboard:
    enabled: false
    labels: { grafana_dashboard: '1' }

networkPolicy:
  # Restricts the peer and discovery ports to the pods of this release.
  enabled: false
  # With authentication, admits gateways and new members that have no certificate. Any pod that reaches the peer port
  # then has full access, so set it only if your cluster enforces this policy.
  peerNetworkTrusted: false
  # The sources (NetworkPolicy peers) that may use the client and metrics ports. An empty list allows all.
  clientsFrom: []
  metricsFrom: []
