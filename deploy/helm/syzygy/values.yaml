# Set these values under the key `syzygy` in the application's chart. See docs/kubernetes.md.
# Values marked "template" can refer to the application's values, for example "{{ .Values.image }}".
image: # the full Syzygy image; the client-only image lacks the shell and kubectl
  repository: registry.example.com/syzygy
  tag: "" # default: this chart's appVersion
  digest: "" # sha256:...
  pullPolicy: IfNotPresent
imagePullSecrets: [] # for the Jobs, for example [{name: registry}]; the application's pods use their own

target: "" # required: the name that all regions share, for example orders-prod
region: "" # required: this cluster's name, for example eu-west
release: "" # template; default: the tag or digest of migrations.image. Required if that is `latest` or missing
# The clusters that must vote for a release before its post-deploy migrations run: their names, as in [eu-west, us-east], or their number.
regions: "" # default: `regions` or `expect` in syzygy.toml, or else 1
expect: [] # the names of all voters, if they are not just the regions

daemon:
  address: syzygyd.syzygy.svc:7411 # separate several addresses with commas
  secret: syzygy-client # has the keys ca.crt and token; empty: no TLS and no token
  reporterSecret: "" # replaces `secret` in the application's pods, whose token needs only the role reporter
  serverName: "" # the name in the daemon's certificate, if it differs from the address

migrations:
  image: "" # required, template: the application's image, which needs `sh` and `cp`
  path: /app/migrations # in that image. The copy runs as user 7410, so every user must be able to read these files and enter their parents
  # Also copy syzygy.toml, flyway.conf, flyway.toml, flyway.user.toml and tern.conf. With false, the image needs only `cp`.
  copyConfig: true
  # Searched for those files before `path` and its parents. Default: the image's working directory.
  workingDir: ""

database: # the secret with the database URL for the Jobs
  secret: ""
  key: url
# For tenants on other servers: a secret whose keys are SYZYGY_SHARD_<NAME>, each with a URL. Only the Jobs get it.
shardsSecret: ""
# The secret with the database URL for the application's pods. Without it, no pod starts while the daemon is down or has lost its store.
# It may be the application's own secret, but not that of the migrating role. Its role needs only:
#   GRANT USAGE ON SCHEMA syzygy TO orders_app; GRANT SELECT ON ALL TABLES IN SCHEMA syzygy TO orders_app;
reader:
  secret: ""
  key: url

preDeploy:
  enabled: true
  args: [] # flags for syzygy migrate, for example [--quorum=3]; they replace the chart's own
  annotations: {} # of the Job
postDeploy:
  enabled: true
  hold: "" # the rollback window after the last instance that lacks a migration stops, for example 2h; default: `hold` in syzygy.toml, or none
  unusedFor: "" # hold a drop or rename until the object has been unused for this long, for example 10m; it is added to `timeout`
  schedule: "*/5 * * * *"
  timeout: 1m # how long one run waits for the release gate; the next run continues
  args: [] # as preDeploy.args
  annotations: {} # of the CronJob
  rollout:
    # Vote only when this cluster's rollout is complete, and then as --deployed does. Keep this on: without the check, a canary
    # that later fails can vote, and a region that has voted with the check cannot vote until `syzygy presence forget REGION --reason "..."`.
    enabled: true
    selector: "" # a label selector that limits the check, if other applications in the namespace use the same image repository
    images: [] # templates: the release's images besides migrations.image, such as a worker's; needed if their tag is not the release's
    # Argo Rollouts. auto: the Role covers them if Helm finds that kind in the cluster. true: the Role always does, as `helm template` needs.
    # false: the application has no Rollout, so the check needs no permission for them.
    argo: auto
    createRole: true # false: grant the Jobs' service account `list` on pods, deployments, statefulsets, daemonsets and any Argo Rollouts yourself
backfill: # a CronJob that works on the migrations marked `-- syzygy:backfill background`
  enabled: false
  schedule: "*/10 * * * *" # a run is skipped while the previous one is still working
  runFor: 50m # how long one run works; the next run continues
  args: [] # flags for syzygy backfill run, for example [--max-lag=10s]
  annotations: {} # of the CronJob
wait:
  enabled: true # false: pods start without their migrations, and even if the release is incompatible with the schema
  timeout: 30m
sidecar:
  enabled: true
  startWithin: 30s # if the daemon is unreachable, the application starts this long after `wait` has passed, which needs `reader`
  stateVolume: "" # a volume of the pod that outlives it and is not shared, such as a StatefulSet's claim; default: an emptyDir

# For every container that this chart adds, in the Jobs and in the application's pods.
platformAssignsUser: false # true omits the user and group ID 7410, as OpenShift requires
resources:
  requests:
    cpu: 10m
    memory: 32Mi
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# For the pods of the pre-deploy Job and the CronJobs.
jobs:
  # An existing service account. Default: the namespace's default account, and a new account for the post-deploy CronJob.
  serviceAccountName: ""
  # How long a migration may continue after its pod is deleted by an upgrade or a node drain. The platform may allow less.
  terminationGracePeriodSeconds: 86400
  resources: {} # replaces `resources` for the container that migrates
  extraContainers: [] # such as a database proxy; they run as native sidecars, so that the Job can complete
  podLabels: {}
  podAnnotations: {} # can override those that keep the cluster autoscaler and Karpenter from evicting a migration
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""
