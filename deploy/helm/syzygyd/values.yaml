# Every value, with its default. See docs/kubernetes.md for the installation.
image:
  repository: registry.example.com/syzygy
  tag: "" # the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

store:
  # embedded: one daemon, its state in a volume; the clusters of all regions must reach this one.
  # shared: any number of daemons, in any cluster, on one PostgreSQL or Redis.
  kind: embedded
  size: 1Gi # embedded
  storageClass: "" # embedded: the cluster's default
  # shared: the address, e.g. postgresql://syzygy@db.example.com/syzygy?passfile=/run/secrets/store/pgpass&sslmode=verify-full
  # Better than a password in it: files of the secret `files`, which is mounted at /run/secrets/store.
  address: ""
  addressFrom: {} # shared, instead of `address`: {name: SECRET, key: KEY}
  files: ""
replicas: 1 # shared: 2 or more survive the loss of a node

tls:
  # A secret of the kind kubernetes.io/tls, as cert-manager makes it, for the name that clients use.
  secret: syzygy-tls
  # Its key with the authority's certificate, for the ServiceMonitor. Empty: the system's.
  caKey: ca.crt
token:
  secret: syzygy-token # kubectl create secret generic syzygy-token --from-literal=token="$(openssl rand -hex 32)"
  key: token
# Neither certificate nor token: only where a mesh or a policy protects both ports.
insecure: false

service:
  type: ClusterIP # LoadBalancer: for clusters that come from outside
  annotations: {}
  loadBalancerSourceRanges: [] # the other clusters' addresses

networkPolicy:
  enabled: true
  # Who may call: peers as in a NetworkPolicy. Empty: every pod of this namespace. Callers from outside, through a load balancer, need an
  # ipBlock; so do the kubelet's probes where the network plugin asks (most let the node in).
  from: []
  # Who may scrape /metrics at the HTTP port, likewise. Empty: nobody else.
  metricsFrom: []

podDisruptionBudget:
  enabled: true # only made for several replicas: with one it would only keep a node from being drained

serviceMonitor:
  enabled: false # needs the Prometheus Operator
  interval: 30s
  labels: {}
  serverName: "" # that the certificate bears; empty: the Service's

resources:
  requests:
    cpu: 100m
    memory: 128Mi
  limits:
    memory: 1Gi
extraArgs: [] # e.g. [--linger=30m]
extraEnv: []
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
