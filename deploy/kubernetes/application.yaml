# The output of `helm template orders deploy/helm/example`, for use without Helm. See docs/kubernetes.md.
#
# For each cluster, change SYZYGY_PARTY. For each release, change the application's image (also in ROLLOUT_IMAGE), SYZYGY_RELEASE and the
# Job's name. Keep the CronJob's name.
#
# The secret orders-reader lets pods start while the daemon is down. If the cluster has Argo Rollouts, let the Role list rollouts in the API
# group argoproj.io.
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: orders-after-3d26d78a47
  labels:
    app.kubernetes.io/name: syzygy-migrate
    app.kubernetes.io/instance: "orders"
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: orders-after-3d26d78a47
  labels:
    app.kubernetes.io/name: syzygy-migrate
    app.kubernetes.io/instance: "orders"
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
  - apiGroups: [apps]
    resources: [deployments, statefulsets, daemonsets]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: orders-after-3d26d78a47
  labels:
    app.kubernetes.io/name: syzygy-migrate
    app.kubernetes.io/instance: "orders"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: orders-after-3d26d78a47
subjects:
  - kind: ServiceAccount
    name: orders-after-3d26d78a47
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: orders
  labels:
    app.kubernetes.io/name: orders
    app.kubernetes.io/instance: orders
spec:
  replicas: 3
  # Longer than syzygy.wait.timeout, so that the rollout does not fail while it waits for its migrations.
  progressDeadlineSeconds: 2400
  selector:
    matchLabels:
      app.kubernetes.io/name: orders
      app.kubernetes.io/instance: orders
  template:
    metadata:
      labels:
        app.kubernetes.io/name: orders
        app.kubernetes.io/instance: orders
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        fsGroup: 7410
        seccompProfile:
          type: RuntimeDefault
      initContainers:
        
        - name: syzygy-migrations
          image: "registry.example.com/orders:1.42.0"
          command:
            - sh
            - -c
            - |
              set -eu
              copy_migrations() {
                if [ "$(echo /syzygy/migrations/*)" = '/syzygy/migrations/*' ]; then
                  cp -r "$1/." /syzygy/migrations
                else
                  cp -rf "$1/." /syzygy/migrations 2>/dev/null || cp -ruf "$1/." /syzygy/migrations
                fi
              }
              if ! copy_migrations "$1"; then
                echo "hint: syzygy.migrations.path is $1. It must exist in the image, and every user must be able to read its files and enter its parents." >&2
                exit 1
              fi
              migrations=$(cd "$1" && pwd)
              copy_nearest() {
                directory=$PWD next=$migrations
                while :; do
                  found=
                  for name in "$@"; do
                    [ -f "$directory/$name" ] || continue
                    echo "using $directory/$name"
                    cp -f "$directory/$name" /syzygy/config/
                    found=1
                  done
                  [ -z "$found" ] && [ -n "$directory" ] || return 0
                  directory=$next
                  case $next in /*/*) next=$(cd "$next/.." && pwd) ;; *) next= ;; esac
                done
              }
              copy_nearest syzygy.toml
              copy_nearest flyway.conf flyway.toml flyway.user.toml
              copy_nearest tern.conf
            - copy
            - "/app/migrations"
          resources:
            requests:
              cpu: 10m
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            runAsNonRoot: true
            runAsUser: 7410
            runAsGroup: 7410
            capabilities:
              drop:
                - ALL
            seccompProfile:
              type: RuntimeDefault
          volumeMounts:
            - name: syzygy-migrations
              mountPath: /syzygy/migrations
            - name: syzygy-config
              mountPath: /syzygy/config
        - name: syzygy-wait
          command:
            - syzygy
            - wait
            - --pre-deploy
            - --allow-incompatible
            - "--dir=/syzygy/image/app/migrations"
            - --timeout=30m
          image: "registry.example.com/syzygy:0.9.0"
          imagePullPolicy: IfNotPresent
          workingDir: /syzygy/config
          env:
            - name: SYZYGY_DAEMON
              value: "syzygyd.syzygy.svc:7411"
            - name: SYZYGY_TARGET
              value: "orders-prod"
            - name: SYZYGY_PARTY
              value: "eu-west"
            - name: SYZYGY_RELEASE
              value: "1.42.0"
            - name: SYZYGY_CA_FILE
              value: /run/secrets/syzygy/ca.crt
            - name: SYZYGY_TOKEN_FILE
              value: /run/secrets/syzygy/token
            - name: SYZYGY_DATABASE
              valueFrom:
                secretKeyRef:
                  name: orders-reader
                  key: url
          resources:
            requests:
              cpu: 10m
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            runAsNonRoot: true
            runAsUser: 7410
            runAsGroup: 7410
            capabilities:
              drop:
                - ALL
            seccompProfile:
              type: RuntimeDefault
          volumeMounts:
            - name: syzygy-migrations
              mountPath: "/syzygy/image/app/migrations"
              readOnly: true
            - name: syzygy-config
              mountPath: /syzygy/config
              readOnly: true
            - name: syzygy-client
              mountPath: /run/secrets/syzygy
              readOnly: true
        # Fails if the release is known to be incompatible with the schema, so that its rollout stalls and the working pods stay.
        - name: syzygy-check
          command:
            - syzygy
            - run
            - --instance-file=/run/syzygy/instance
            - "--dir=/syzygy/image/app/migrations"
            - --timeout=30m
            - --
            - sh
            - -c
            - exit 0
          image: "registry.example.com/syzygy:0.9.0"
          imagePullPolicy: IfNotPresent
          workingDir: /syzygy/config
          env:
            - name: SYZYGY_DAEMON
              value: "syzygyd.syzygy.svc:7411"
            - name: SYZYGY_TARGET
              value: "orders-prod"
            - name: SYZYGY_PARTY
              value: "eu-west"
            - name: SYZYGY_RELEASE
              value: "1.42.0"
            - name: SYZYGY_CA_FILE
              value: /run/secrets/syzygy/ca.crt
            - name: SYZYGY_TOKEN_FILE
              value: /run/secrets/syzygy/token
            - name: SYZYGY_DATABASE
              valueFrom:
                secretKeyRef:
                  name: orders-reader
                  key: url
          resources:
            requests:
              cpu: 10m
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            runAsNonRoot: true
            runAsUser: 7410
            runAsGroup: 7410
            capabilities:
              drop:
                - ALL
            seccompProfile:
              type: RuntimeDefault
          volumeMounts:
            - name: syzygy-migrations
              mountPath: "/syzygy/image/app/migrations"
              readOnly: true
            - name: syzygy-config
              mountPath: /syzygy/config
              readOnly: true
            - name: syzygy-client
              mountPath: /run/secrets/syzygy
              readOnly: true
            - name: syzygy-run
              mountPath: /run/syzygy
        # Keep this last, so that it starts immediately before the application and stops after it.
        - name: syzygy-sidecar
          image: "registry.example.com/syzygy:0.9.0"
          imagePullPolicy: IfNotPresent
          restartPolicy: Always
          command:
            - syzygy
            - sidecar
            - --instance-file=/run/syzygy/instance
            - --probe-file=/run/syzygy/may-start
            - --start-within=30s
          env:
            - name: SYZYGY_DAEMON
              value: "syzygyd.syzygy.svc:7411"
            - name: SYZYGY_TARGET
              value: "orders-prod"
            - name: SYZYGY_PARTY
              value: "eu-west"
            - name: SYZYGY_RELEASE
              value: "1.42.0"
            - name: SYZYGY_CA_FILE
              value: /run/secrets/syzygy/ca.crt
            - name: SYZYGY_TOKEN_FILE
              value: /run/secrets/syzygy/token
            - name: SYZYGY_DATABASE
              valueFrom:
                secretKeyRef:
                  name: orders-reader
                  key: url
          # Delays the application while an incompatible migration is running.
          startupProbe:
            exec:
              command:
                - test
                - -e
                - /run/syzygy/may-start
            periodSeconds: 1
            failureThreshold: 86400
          resources:
            requests:
              cpu: 10m
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            runAsNonRoot: true
            runAsUser: 7410
            runAsGroup: 7410
            capabilities:
              drop:
                - ALL
            seccompProfile:
              type: RuntimeDefault
          volumeMounts:
            - name: syzygy-run
              mountPath: /run/syzygy
            - name: syzygy-client
              mountPath: /run/secrets/syzygy
              readOnly: true
      containers:
        - name: orders
          image: "registry.example.com/orders:1.42.0"
          ports:
            - name: http
              containerPort: 8080
          readinessProbe:
            httpGet:
              path: /healthz
              port: http
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
      volumes:
        - name: syzygy-run
          emptyDir: {}
        - name: syzygy-migrations
          emptyDir: {}
        - name: syzygy-config
          emptyDir: {}
        - name: syzygy-client
          secret:
            secretName: syzygy-client
            defaultMode: 0444
---
apiVersion: batch/v1
kind: Job
metadata:
  # Jobs are immutable, so each release needs a new name.
  name: orders-migrate-5072205f7b
  labels:
    app.kubernetes.io/name: syzygy-migrate
    app.kubernetes.io/instance: "orders"
spec:
  # No ttlSecondsAfterFinished, because a GitOps controller would recreate the deleted Job.
  backoffLimit: 6
  podFailurePolicy:
    rules:
      # A retry cannot fix a usage error, an invalid plan or an indeterminate outcome.
      - action: FailJob
        onExitCodes:
          containerName: syzygy-migrate
          operator: In
          values: [2, 65, 84]
  template:
    metadata:
      labels:
        app.kubernetes.io/instance: orders
        app.kubernetes.io/name: syzygy-migrate
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
        karpenter.sh/do-not-disrupt: "true"
    spec:
      automountServiceAccountToken: false
      restartPolicy: Never
      terminationGracePeriodSeconds: 86400
      securityContext:
        fsGroup: 7410
      initContainers:
        - name: syzygy-migrations
          image: "registry.example.com/orders:1.42.0"
          command:
            - sh
            - -c
            - |
              set -eu
              copy_migrations() {
                if [ "$(echo /syzygy/migrations/*)" = '/syzygy/migrations/*' ]; then
                  cp -r "$1/." /syzygy/migrations
                else
                  cp -rf "$1/." /syzygy/migrations 2>/dev/null || cp -ruf "$1/." /syzygy/migrations
                fi
              }
              if ! copy_migrations "$1"; then
                echo "hint: syzygy.migrations.path is $1. It must exist in the image, and every user must be able to read its files and enter its parents." >&2
                exit 1
              fi
              migrations=$(cd "$1" && pwd)
              copy_nearest() {
                directory=$PWD next=$migrations
                while :; do
                  found=
                  for name in "$@"; do
                    [ -f "$directory/$name" ] || continue
                    echo "using $directory/$name"
                    cp -f "$directory/$name" /syzygy/config/
                    found=1
                  done
                  [ -z "$found" ] && [ -n "$directory" ] || return 0
                  directory=$next
                  case $next in /*/*) next=$(cd "$next/.." && pwd) ;; *) next= ;; esac
                done
              }
              copy_nearest syzygy.toml
              copy_nearest flyway.conf flyway.toml flyway.user.toml
              copy_nearest tern.conf
            - copy
            - "/app/migrations"
          resources:
            requests:
              cpu: 10m
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            runAsNonRoot: true
            runAsUser: 7410
            runAsGroup: 7410
            capabilities:
              drop:
                - ALL
            seccompProfile:
              type: RuntimeDefault
          volumeMounts:
            - name: syzygy-migrations
              mountPath: /syzygy/migrations
            - name: syzygy-config
              mountPath: /syzygy/config
      containers:
        - name: syzygy-migrate
          image: "registry.example.com/syzygy:0.9.0"
          imagePullPolicy: IfNotPresent
          workingDir: /syzygy/config
          command:
            - syzygy
            - migrate
            - "--dir=/syzygy/image/app/migrations"
            - "--pre-deploy"
            - "--quorum=1"
          # An upgrade deletes this Job. The hook delays SIGTERM until the migration ends, leaving the last minute for a rollback.
          lifecycle:
            preStop:
              exec:
                command:
                  - sleep
                  - "86340"
          env:
            - name: SYZYGY_DAEMON
              value: "syzygyd.syzygy.svc:7411"
            - name: SYZYGY_TARGET
              value: "orders-prod"
            - name: SYZYGY_PARTY
              value: "eu-west"
            - name: SYZYGY_RELEASE
              value: "1.42.0"
            - name: SYZYGY_CA_FILE
              value: /run/secrets/syzygy/ca.crt
            - name: SYZYGY_TOKEN_FILE
              value: /run/secrets/syzygy/token
            - name: SYZYGY_DATABASE
              valueFrom:
                secretKeyRef:
                  name: orders-database
                  key: url
          resources:
            requests:
              cpu: 10m
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            runAsNonRoot: true
            runAsUser: 7410
            runAsGroup: 7410
            capabilities:
              drop:
                - ALL
            seccompProfile:
              type: RuntimeDefault
          volumeMounts:
            # For paths in preDeploy.args and postDeploy.args.
            - name: syzygy-migrations
              mountPath: /syzygy/migrations
              readOnly: true
            - name: syzygy-migrations
              mountPath: "/syzygy/image/app/migrations"
              readOnly: true
            - name: syzygy-config
              mountPath: /syzygy/config
              readOnly: true
            - name: syzygy-client
              mountPath: /run/secrets/syzygy
              readOnly: true
      volumes:
        - name: syzygy-migrations
          emptyDir: {}
        - name: syzygy-config
          emptyDir: {}
        - name: syzygy-client
          secret:
            secretName: syzygy-client
            defaultMode: 0444
---
# Votes once this cluster's rollout is complete. The run that finds the quorum reached and the release gate open applies the migrations.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: orders-after-3d26d78a47
  labels:
    app.kubernetes.io/name: syzygy-migrate
    app.kubernetes.io/instance: "orders"
  annotations:
    kustomize.toolkit.fluxcd.io/substitute: disabled
spec:
  schedule: "*/5 * * * *"
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 1
  jobTemplate:
    spec:
      backoffLimit: 0
      # Removes a pod that never starts, which would block all later runs. A running migration continues for the grace period.
      activeDeadlineSeconds: 3660
      template:
        metadata:
          labels:
            app.kubernetes.io/instance: orders
            app.kubernetes.io/name: syzygy-migrate
          annotations:
            cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
            karpenter.sh/do-not-disrupt: "true"
        spec:
          serviceAccountName: orders-after-3d26d78a47
          serviceAccount: orders-after-3d26d78a47 # unless Helm owns this deprecated alias too, it restores the name after a rollback
          automountServiceAccountToken: false
          restartPolicy: Never
          terminationGracePeriodSeconds: 86400
          securityContext:
            fsGroup: 7410
          initContainers:
            - name: syzygy-migrations
              image: "registry.example.com/orders:1.42.0"
              command:
                - sh
                - -c
                - |
                  set -eu
                  copy_migrations() {
                    if [ "$(echo /syzygy/migrations/*)" = '/syzygy/migrations/*' ]; then
                      cp -r "$1/." /syzygy/migrations
                    else
                      cp -rf "$1/." /syzygy/migrations 2>/dev/null || cp -ruf "$1/." /syzygy/migrations
                    fi
                  }
                  if ! copy_migrations "$1"; then
                    echo "hint: syzygy.migrations.path is $1. It must exist in the image, and every user must be able to read its files and enter its parents." >&2
                    exit 1
                  fi
                  migrations=$(cd "$1" && pwd)
                  copy_nearest() {
                    directory=$PWD next=$migrations
                    while :; do
                      found=
                      for name in "$@"; do
                        [ -f "$directory/$name" ] || continue
                        echo "using $directory/$name"
                        cp -f "$directory/$name" /syzygy/config/
                        found=1
                      done
                      [ -z "$found" ] && [ -n "$directory" ] || return 0
                      directory=$next
                      case $next in /*/*) next=$(cd "$next/.." && pwd) ;; *) next= ;; esac
                    done
                  }
                  copy_nearest syzygy.toml
                  copy_nearest flyway.conf flyway.toml flyway.user.toml
                  copy_nearest tern.conf
                - copy
                - "/app/migrations"
              resources:
                requests:
                  cpu: 10m
                  memory: 32Mi
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                runAsNonRoot: true
                runAsUser: 7410
                runAsGroup: 7410
                capabilities:
                  drop:
                    - ALL
                seccompProfile:
                  type: RuntimeDefault
              volumeMounts:
                - name: syzygy-migrations
                  mountPath: /syzygy/migrations
                - name: syzygy-config
                  mountPath: /syzygy/config
          containers:
            - name: syzygy-migrate
              image: "registry.example.com/syzygy:0.9.0"
              imagePullPolicy: IfNotPresent
              workingDir: /syzygy/config
              command:
                - bash
                - -c
                - |
                  set -eu
                  trap 'stopping=1' TERM
                  stopping='' hint='' repeated='' vote=("$@")
                  spec='{{define "spec"}}{{$pod := .}}{{$target := ""}}{{$release := ""}}{{$sidecar := ""}}
                    {{- range .spec.containers}}{{$name := .name}}{{.image}}=
                      {{- range $pod.status.containerStatuses}}{{if eq .name $name}}{{.imageID}}{{end}}{{end}} {{end}}
                    {{- range .spec.initContainers}}{{if eq .name "syzygy-sidecar"}}{{$sidecar = "yes"}}{{else if .restartPolicy}}{{.image}}= {{end}}
                      {{- if eq .name "syzygy-wait" "syzygy-sidecar"}}{{range .env}}
                      {{- if eq .name "SYZYGY_TARGET"}}{{$target = .value}}{{else if eq .name "SYZYGY_RELEASE"}}{{$release = .value}}{{end}}
                    {{- end}}{{end}}{{end}}|{{$target}}|{{$release}}|{{$sidecar}}{{"\n"}}{{end}}'
                  workload_rows='{{range .items}}{{.kind}}/{{.metadata.name}}||{{.metadata.generation}}|{{or .status.observedGeneration 0}}|
                    {{- if eq .kind "DaemonSet"}}{{with .status}}
                      {{- .desiredNumberScheduled}}|{{.currentNumberScheduled}}|{{or .updatedNumberScheduled 0}}|{{or .numberAvailable 0}}{{end}}
                    {{- else}}{{.spec.replicas}}|{{or .status.replicas 0}}|{{or .status.updatedReplicas 0}}|{{or .status.availableReplicas 0}}
                    {{- end}}|{{template "spec" .spec.template}}{{end}}'
                  rollout_rows='{{range .items}}{{with .spec.workloadRef}}{{.kind}}/{{.name}}{{end}}|{{or .status.workloadObservedGeneration ""}}|Rollout/
                    {{- .metadata.name}}|
                    {{- if .status.abort}}was aborted
                    {{- else if ne (or .status.stableRS "none") (or .status.currentPodHash "")}}is not promoted
                    {{- else if ne (or .status.phase "") "Healthy"}}is {{or .status.phase "not Healthy"}}
                    {{- end}}|{{.metadata.generation}}|{{or .status.observedGeneration 0}}|{{if exists .spec "replicas"}}{{.spec.replicas}}{{else}}1{{end}}|
                    {{- or .status.replicas 0}}|{{or .status.updatedReplicas 0}}|{{or .status.availableReplicas 0}}|
                    {{- with .spec.template}}{{template "spec" .}}{{else}}{{"\n"}}{{end}}{{end}}'
                  pod_rows='{{range .items}}{{.metadata.name}}|{{range .metadata.ownerReferences}}{{if .controller}}{{.kind}}/{{.name}}{{end}}{{end}}|
                    {{- range $label, $_ := .metadata.labels}}{{if eq $label "rollouts-pod-template-hash"}}Rollout{{end}}{{end}}|{{or .spec.restartPolicy "Always"}}|
                    {{- or .metadata.deletionTimestamp ""}}|{{range .status.conditions}}{{if eq .type "Ready"}}{{.status}}{{end}}{{end}}|
                    {{- range .status.initContainerStatuses}}{{.imageID}} {{end}}{{range .status.containerStatuses}}{{.imageID}} {{end}}|
                    {{- template "spec" .}}{{end}}'
                  list() { timeout 120 kubectl get --namespace "$ROLLOUT_NAMESPACE" "$@"; }
                  skip_vote() {
                    echo "not voting: the rollout of $SYZYGY_RELEASE is not complete: $*. The next scheduled run checks again."
                    [ -z "$hint" ] || echo "hint: $hint"
                    exit 0
                  }
                  cannot_check() {
                    echo "error: cannot check the rollout: $1"
                    echo "hint: $2"
                    exit 1
                  }
                  pipeline_command() {
                    local word words=() quorum=${SYZYGY_QUORUM:-}
                    for word in "${vote[@]}"; do
                      [[ $word != --quorum* ]] || quorum=
                      [[ $word == --dir=* ]] || words+=("$word")
                    done
                    printf '%q ' "${words[@]}" ${quorum:+"--quorum=$quorum"} ${SYZYGY_REGIONS:+"--regions=$SYZYGY_REGIONS"} \
                      "--target=$SYZYGY_TARGET" "--region=${SYZYGY_PARTY:-REGION}" "--release=$SYZYGY_RELEASE"
                    echo --deployed
                  }
                  withdraw_vote() {
                    local answer
                    if answer=$(syzygy vote --withdraw --reason "$*" --output json 2>&1); then
                      echo "withdrew this region's vote, because the release gate cannot see that code"
                    elif [[ ! $answer =~ (VOTE|TARGET)_UNKNOWN ]]; then
                      echo "error: could not withdraw this region's vote, although $*"
                      echo "detail: $answer"
                      echo "hint: another region may apply the post-deploy migrations. To stop that, an operator can run: syzygy presence gate --pause" \
                        "--target $SYZYGY_TARGET --reason 'old code is running'"
                      exit 1
                    fi
                    skip_vote "$@"
                  }
                  parse_image() {
                    repository=${1%@*} tag=latest digest=
                    [[ $1 != *@* ]] || tag='' digest=${1#*@}
                    [[ ! $repository =~ ^(.*):([^/]*)$ ]] || repository=${BASH_REMATCH[1]} tag=${BASH_REMATCH[2]}
                  }
                  match_image() {
                    parse_image "$1"
                    local ours its_repository=$repository its_tag=$tag its_digest=$digest
                    match=
                    for ours in "$ROLLOUT_IMAGE" ${ROLLOUT_OTHER_IMAGES:-}; do
                      parse_image "$ours"
                      local same_tag='' same_digest=''
                      [[ -z $its_tag || $its_tag != "$tag" ]] || same_tag=1
                      [[ -z $its_digest || $its_digest != "${digest:-${pulled##*@}}" ]] || same_digest=1
                      if [ "$its_repository" = "$repository" ]; then
                        match=other
                        [[ -z $same_digest && (-n $digest || -z $same_tag) ]] || { match=same && return; }
                      elif [[ -n $same_digest || $its_tag == "$SYZYGY_RELEASE" || (-n $same_tag && $tag != latest) ]]; then
                        match=${match:-related}
                      fi
                    done
                  }
                  classify() {
                    version=
                    [ "${target:-$SYZYGY_TARGET}" = "$SYZYGY_TARGET" ] || return 0
                    [ -z "$target" ] || [ "$release" = "$SYZYGY_RELEASE" ] || { version=other && return; }
                    local image all='' wrong=''
                    for image in $images; do
                      image=${image%%=*} all=${all:+$all, }$image
                      match_image "$image"
                      [[ $match != same && ($match != related || -z $target) ]] || version=current
                      [ "$match" != other ] || wrong=$image
                    done
                    [ -n "$version$wrong" ] || [ -z "$target" ] || wrong=$all
                    [ -n "$wrong" ] || return 0
                    version=other
                    [ -n "$target" ] || return 0
                    hint="deploy or roll back with the chart. If the application's image does belong to $release, list it in syzygy.postDeploy.rollout.images."
                    withdraw_vote "$1 is labelled as release $release, but runs $wrong instead of $ROLLOUT_IMAGE"
                  }
                  add_rollouts() {
                    local answer selected deployments=$rows source observed_source source_row source_generation template
                    local retry='check the API server. The next scheduled run tries again.'
                    answer=$(list --raw /apis/argoproj.io/v1alpha1 2>&1) || [[ $answer == *'(NotFound)'* ]] || cannot_check "$answer" "$retry"
                    [[ $answer == *'"rollouts"'* ]] || return 0
                    if ! answer=$(list rollouts.argoproj.io -o go-template="$spec$rollout_rows" 2>&1); then
                      [[ $answer == *'(Forbidden)'* ]] || cannot_check "$answer" "$retry"
                      forbidden=1
                      return
                    fi
                    selected=$answer
                    if [[ -n $ROLLOUT_SELECTOR && -n $answer ]]; then
                      selected=$(list rollouts.argoproj.io --selector "$ROLLOUT_SELECTOR" -o go-template="$spec$rollout_rows")
                      deployments=$(list deployments.apps -o go-template="$spec$workload_rows")
                    fi
                    while IFS='|' read -r source observed_source name state generation observed wanted existing updated available template; do
                      [[ $name == Rollout/* && ($selected == *"$name|"* || (-n $source && $rows == *"$source|"*)) ]] || continue
                      if [ -n "$source" ]; then
                        source_row=$(grep -F "$source|" <<<"$deployments") || continue
                        IFS='|' read -r _ _ source_generation _ _ _ _ _ template <<<"$source_row"
                        [ "${observed_source:-$source_generation}" = "$source_generation" ] || state="has not processed the change to $source"
                        referenced[$source]=1
                      fi
                      rows+=$'\n'"$name|$state|$generation|$observed|$wanted|$existing|$updated|$available|$template"
                    done <<<"$answer"
                  }
                  require_controllers() {
                    local grant="set syzygy.postDeploy.rollout.argo=true. If you manage the Role yourself, let it list rollouts in the API group argoproj.io."
                    [[ $unchecked != Rollout/* || (-z $forbidden && ${ROLLOUT_ARGO:-} != false) ]] || cannot_check "this job may not read $unchecked" "$grant"
                    [[ -n $found$unchecked || -z $forbidden ]] ||
                      cannot_check "this job may not list Argo Rollouts, and the application has no other workload with replicas" \
                        "$grant If the application has no Rollout, set syzygy.postDeploy.rollout.argo=false instead."
                    [[ -z $found || -n $unchecked ]] || return 0
                    local problem="no workload in namespace $ROLLOUT_NAMESPACE has Syzygy's init containers or runs $ROLLOUT_IMAGE"
                    [ -z "$unchecked" ] || problem="the application has pods of $unchecked, whose status this check does not read"
                    cannot_check "$problem" "the check reads the Deployments, StatefulSets, DaemonSets and Argo Rollouts that match syzygy.postDeploy.rollout.selector.
                  For another controller, set syzygy.postDeploy.enabled=false, and vote from your pipeline once the release is fully promoted. In the release's
                  checkout, with SYZYGY_DIR, SYZYGY_DATABASE and the daemon's settings, run:
                    $(pipeline_command)
                  Exit codes 85 and 86 mean that migrations must wait. To apply those later, schedule the same command without --deployed."
                  }
                  check_rollout() {
                    local rows image found='' forbidden='' unchecked='' pulled='' moving='' reasons=()
                    local -A workloads=() referenced=() reporting=() elsewhere=()
                    if [ -n "${ROLLOUT_POD:-}" ]; then
                      pulled=$(list pods --field-selector "metadata.name=$ROLLOUT_POD" \
                        -o 'jsonpath={.items[*].status.initContainerStatuses[?(@.name=="syzygy-migrations")].imageID}')
                      parse_image "$ROLLOUT_IMAGE"
                      [ "$tag$digest" != latest ] || moving=1
                      [ -z "$moving" ] || [ -n "$pulled" ] || reasons+=("the digest of $ROLLOUT_IMAGE is not known yet")
                    fi
                    rows=$(list deployments.apps,statefulsets.apps,daemonsets.apps --selector "$ROLLOUT_SELECTOR" -o go-template="$spec$workload_rows")
                    [ "${ROLLOUT_ARGO:-}" = false ] || add_rollouts
                    while IFS='|' read -r name state generation observed wanted existing updated available images target release sidecar; do
                      classify "$name"
                      [ -n "$version" ] || continue
                      [ "$version" = current ] || [ -n "$sidecar" ] || withdraw_vote "$name is configured for another release"
                      [ "$version" = current ] || reasons+=("$name is configured for another release")
                      [[ $version == current || -n ${referenced[$name]:-} || (-n $repeated && $available != 0) ]] || elsewhere[$name]=$release
                      [ "$generation" = "$observed" ] || reasons+=("the controller has not processed the change to $name")
                      [ -z "$state" ] || reasons+=("$name $state")
                      [ "$existing $updated $available" = "$wanted $wanted $wanted" ] ||
                        reasons+=("$name needs $wanted replicas and has $existing ($updated updated, $available available)")
                      workloads[$name]=1
                      [[ -n $forbidden && $name == Deployment/* && $wanted == 0 ]] || found=1
                    done <<<"$rows"
                    rows=$(list pods --selector "${ROLLOUT_SELECTOR:+$ROLLOUT_SELECTOR,}app.kubernetes.io/name!=syzygy-migrate" \
                      --field-selector 'status.phase!=Succeeded,status.phase!=Failed' -o go-template="$spec$pod_rows")
                    while IFS='|' read -r name owner kind restart deleted ready digests images target release sidecar; do
                      classify "pod $name"
                      [[ ! $owner =~ ^ReplicaSet/(.*)-[^-]*$ ]] || owner=${kind:-Deployment}/${BASH_REMATCH[1]}
                      local managed=${workloads[${owner:-none}]:-}
                      [ -n "$version$managed" ] || continue
                      [ "$version" != other ] || [ -n "$sidecar$managed" ] || withdraw_vote "pod $name runs another release"
                      [ "$version" != other ] || reasons+=("pod $name runs another release")
                      [[ -z $sidecar || $ready != True || -n $deleted ]] || reporting[:$release]=1
                      for image in $images; do [[ $image != "$ROLLOUT_IMAGE="?* || $image == *"${pulled##*:}" ]] || digests=; done
                      [[ -z $moving || $digests == *"${pulled##*:}"* ]] || reasons+=("pod $name does not run the image that $ROLLOUT_IMAGE now names")
                      [ -z "$deleted" ] || [ -n "$target" ] || reasons+=("pod $name is still terminating")
                      [[ -n $managed$deleted || -z $owner || $restart != Always ]] || unchecked=$owner
                    done <<<"$rows"
                    for name in "${!elsewhere[@]}"; do
                      [ -z "${reporting[:${elsewhere[$name]}]:-}" ] || continue
                      withdraw_vote "$name is configured for another release, and no pod of that release is ready"
                    done
                    [ "${#reasons[@]}" = 0 ] || skip_vote "${reasons[0]}"
                    require_controllers
                  }
                  [[ -n ${SYZYGY_QUORUM:-}${SYZYGY_EXPECT:-}${SYZYGY_REGIONS:-} || " $* " =~ \ --(regions|expect)[\ =] ]] ||
                    grep -Eqs "^\s*[\"']?(regions|expect)[\"']?\s*=" "${SYZYGY_CONFIG:-syzygy.toml}" || export SYZYGY_QUORUM=1
                  [ -z "${ROLLOUT_IMAGE:-}" ] || export SYZYGY_DEPLOYED=true
                  while :; do
                    [ -z "${ROLLOUT_IMAGE:-}" ] || check_rollout
                    [ -z "$stopping" ] || exit 143
                    code=0
                    "$@" || code=$?
                    [ "$code" = 85 ] || [ "$code" = 86 ] || exit "$code"
                    [ "$SECONDS" -lt "$WAIT_SECONDS" ] || break
                    repeated=1
                  done
                  echo "The post-deploy migrations are pending. The next scheduled run tries again."
                - post-deploy
                - syzygy
                - migrate
                - "--dir=/syzygy/image/app/migrations"
                - "--post-deploy"
                - "--vote"
                - "--unattended"
                - "--quorum=3"
                - "--hold=2h"
                - "--timeout=60s"
              env:
                - name: SYZYGY_DAEMON
                  value: "syzygyd.syzygy.svc:7411"
                - name: SYZYGY_TARGET
                  value: "orders-prod"
                - name: SYZYGY_PARTY
                  value: "eu-west"
                - name: SYZYGY_RELEASE
                  value: "1.42.0"
                - name: SYZYGY_CA_FILE
                  value: /run/secrets/syzygy/ca.crt
                - name: SYZYGY_TOKEN_FILE
                  value: /run/secrets/syzygy/token
                - name: SYZYGY_DATABASE
                  valueFrom:
                    secretKeyRef:
                      name: orders-database
                      key: url
                - name: WAIT_SECONDS
                  value: "60"
                - name: ROLLOUT_IMAGE
                  value: "registry.example.com/orders:1.42.0"
                - name: ROLLOUT_SELECTOR
                  value: ""
                - name: ROLLOUT_NAMESPACE
                  valueFrom:
                    fieldRef:
                      fieldPath: metadata.namespace
                - name: ROLLOUT_POD
                  valueFrom:
                    fieldRef:
                      fieldPath: metadata.name
              resources:
                requests:
                  cpu: 10m
                  memory: 32Mi
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                runAsNonRoot: true
                runAsUser: 7410
                runAsGroup: 7410
                capabilities:
                  drop:
                    - ALL
                seccompProfile:
                  type: RuntimeDefault
              volumeMounts:
                # For paths in preDeploy.args and postDeploy.args.
                - name: syzygy-migrations
                  mountPath: /syzygy/migrations
                  readOnly: true
                - name: syzygy-migrations
                  mountPath: "/syzygy/image/app/migrations"
                  readOnly: true
                - name: syzygy-config
                  mountPath: /syzygy/config
                  readOnly: true
                - name: syzygy-client
                  mountPath: /run/secrets/syzygy
                  readOnly: true
                - name: syzygy-api-access
                  mountPath: /var/run/secrets/kubernetes.io/serviceaccount
                  readOnly: true
                - name: syzygy-tmp
                  mountPath: /tmp
          volumes:
            - name: syzygy-migrations
              emptyDir: {}
            - name: syzygy-config
              emptyDir: {}
            - name: syzygy-client
              secret:
                secretName: syzygy-client
                defaultMode: 0444
            - name: syzygy-tmp
              emptyDir: {}
            # Mounted explicitly, so that the other containers do not get the token.
            - name: syzygy-api-access
              projected:
                sources:
                  - serviceAccountToken:
                      path: token
                  - configMap:
                      name: kube-root-ca.crt
