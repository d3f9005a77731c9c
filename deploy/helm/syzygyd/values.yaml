# All values and their defaults. See docs/kubernetes.md for the installation.
image:
  repository: registry.example.com/syzygy
  tag: "" # default: the chart's appVersion
  digest: "" # sha256:...
  pullPolicy: IfNotPresent
imagePullSecrets: []

store:
  # embedded: one daemon with its state in a volume. All clusters must be able to reach it.
  # shared: any number of daemons, in any cluster, on one PostgreSQL or Redis.
  kind: embedded
  size: 1Gi # embedded only
  storageClass: "" # embedded only; default: the cluster's default class
  # shared only: the store's URL, for example postgresql://syzygy@db.example.com/syzygy?passfile=/run/secrets/store/pgpass&sslmode=verify-full
  address: ""
  addressFrom: {} # instead of `address`, for a URL that contains a password: {name: SECRET, key: KEY}
  files: "" # a secret with password and certificate files, mounted at /run/secrets/store
replicas: 1 # with a shared store, use 2 or more to survive the loss of a node

# Counts an instance as stopped once it has been silent for this long, for example 30m, unless its target has its own setting. An instance that
# is only cut off from the daemon expires too, so choose a time longer than any network partition. Empty: an operator must confirm the stop.
expireAfter: ""

tls:
  # A secret of type kubernetes.io/tls, valid for the name that clients use.
  secret: syzygy-tls
  # The key in that secret with the CA certificate, for the ServiceMonitor. Empty: the system's trust store.
  caKey: ca.crt
token:
  secret: syzygy-token
  key: token # the daemon's token file
# Disables TLS and the token. Use it only if a service mesh or a network policy protects both ports.
insecure: false

# The daemon's configuration file, for example for [[notify]]. Set one of the two.
config:
  text: "" # the file's content in TOML; a change restarts the daemon
  secret: "" # or an existing secret with the key syzygyd.toml, mounted with its other keys at /run/secrets/config

service:
  type: ClusterIP # LoadBalancer admits other clusters
  annotations: {}
  loadBalancerSourceRanges: [] # the other clusters' addresses
  externalTrafficPolicy: "" # Local preserves the client's address, which an ipBlock in networkPolicy.from needs

networkPolicy:
  enabled: true
  # The NetworkPolicy peers that may connect. Default: all pods in the cluster, and any address if service.type is not ClusterIP.
  # With insecure=true, the default is only the daemon's namespace.
  from: []
  # Additional peers that may connect to the HTTP port, such as Prometheus.
  metricsFrom: []

serviceAccount:
  create: false
  name: "" # default: the release's name if `create` is true, otherwise the namespace's default account
  annotations: {} # for example for workload identity

podDisruptionBudget:
  enabled: true # created only for several replicas, because with one it would block node drains

serviceMonitor:
  enabled: false # needs the Prometheus Operator
  interval: 30s
  labels: {}
  serverName: "" # the name in the daemon's certificate; default: the Service's DNS name
  tokenKey: "" # the key in token.secret with Prometheus's token; default: token.key, which works only if that file is a single token

platformAssignsUser: false # true omits the user and group ID 7410, as OpenShift requires
resources:
  requests:
    cpu: 100m
    memory: 128Mi
  limits:
    memory: 1Gi
extraArgs: [] # for example [--linger=30m]; they replace the chart's own flags
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
extraContainers: []
extraInitContainers: []
annotations: {} # of the StatefulSet
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
topologySpreadConstraints: []
priorityClassName: ""
