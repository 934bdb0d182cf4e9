# The settings of the chart. docs/operations/helm.md explains how to install and operate it.

image:
  # No registry publishes graftd. Push the image from scripts/dev/release.sh to your own, and name it here.
  repository: graftd
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # A list of {name: SECRET}.
  pullSecrets: []

# The number of members. Three tolerate one failure, and five tolerate two.
replicas: 3

# Additional flags of `graftd node`, such as [-quota-bytes=512MiB, -log-format=json].
extraArgs: []

# Memory holds the keys and caches the values. 1Gi has room for the default quota of 2 GiB, with objects
# of 5 KiB; see docs/operations/sizing.md.
resources:
  requests: {cpu: 250m, memory: 1Gi}
  limits: {memory: 1Gi}

# The volume of each member. An empty storageClass selects the cluster's default.
# A StatefulSet cannot change these settings, so enlarge a volume by editing its claim.
persistence:
  size: 10Gi
  storageClass: ""

# "required" never schedules two members in one topology domain. "preferred" does so if necessary.
# Change the mode before you add members that depend on it.
antiAffinity:
  mode: required
  topologyKey: kubernetes.io/hostname

# These four settings apply to all pods of the chart.
nodeSelector: {}
tolerations: []
priorityClassName: ""
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

# Annotations of the members' pods.
podAnnotations: {}

clusterDomain: cluster.local

# The chart needs either tls.enabled, or insecure together with networkPolicy.clients.
tls:
  # With TLS, each identity needs a Secret with ca.crt, tls.crt and tls.key. For the release "graftd", the
  # names are graftd-0-tls and so on, plus graftd-vizor-tls, graftd-metrics-tls and graftd-archive-tls if enabled.
  enabled: false

# Allows a release without TLS, in which every pod that can reach the members can read and write all data.
# With tls.enabled, this setting has no effect.
insecure: false

# A NetworkPolicy that admits only the members to the peer port, and others only to the client port.
networkPolicy:
  # Only a release with TLS can turn it off.
  enabled: true
  # The `from` list of the client port, of the archiver's metrics and, without TLS, of vizor, such as
  # [{podSelector: {}}]. It must cover vizor and Prometheus. Only a release with TLS can leave it empty, which
  # admits everyone, even in a namespace that denies by default.
  clients: []

# The web UI.
vizor:
  enabled: false
  # Additional flags of `graftd vizor serve`.
  extraArgs: []
  resources:
    requests: {cpu: 100m, memory: 256Mi}

# A ServiceMonitor, which requires the Prometheus Operator.
serviceMonitor:
  enabled: false
  interval: 15s
  # The labels by which your Prometheus selects ServiceMonitors.
  labels: {}

# An archiver, which keeps the history on a volume as a continuous backup; see docs/guides/archive.md.
archive:
  enabled: false
  keep: 168h
  # The oldest history is removed beyond this size, and "" means no limit. Change it together with the
  # volume, which also needs room for one new base and one export.
  maxSize: 14GiB
  # Additional flags of `graftd archive run`.
  extraArgs: []
  # The chart creates a claim unless existingClaim names one.
  persistence:
    existingClaim: ""
    size: 20Gi
    storageClass: ""
  resources:
    requests: {cpu: 100m, memory: 256Mi}
