{{- /* The pre-deploy Job and the CronJobs. They can be applied before or after the application's workloads. */ -}}
{{- define "syzygy.jobs" -}}
{{- include "syzygy.check" . -}}
{{- $s := .Values.syzygy -}}
{{- if and (or $s.preDeploy.enabled $s.postDeploy.enabled ($s.backfill).enabled) (not $s.database.secret) -}}
{{- fail "syzygy.database.secret is missing: set it to the name of the secret with the database URL" -}}
{{- end -}}
{{- if $s.preDeploy.enabled }}
{{ include "syzygy.preDeploy" . }}
{{- end }}
{{- if $s.postDeploy.enabled }}
---
{{ include "syzygy.postDeploy" . }}
{{- end }}
{{- if ($s.backfill).enabled }}
---
{{ include "syzygy.backfill" . }}
{{- end }}
{{- end -}}

{{- define "syzygy.jobLabels" -}}
app.kubernetes.io/name: syzygy-migrate
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- /* A list: the context, the name, the annotations. */ -}}
{{- define "syzygy.metadata" -}}
name: {{ index . 1 }}
namespace: {{ (index . 0).Release.Namespace | quote }}
labels:
  {{- include "syzygy.jobLabels" (index . 0) | nindent 2 }}
{{- with index . 2 }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{- /* A list: the context, the purpose. The same for every release, so that an upgrade updates the CronJob and leaves its running Job alone. */ -}}
{{- define "syzygy.cronJobName" -}}
{{- $context := index . 0 -}}
{{- $hash := list $context.Release.Name $context.Chart.Name $context.Values.syzygy.target $context.Values.syzygy.region | toJson | sha256sum | trunc 10 -}}
{{- printf "%s-%s-%s" ($context.Release.Name | trunc 24 | trimSuffix "-") (index . 1) $hash -}}
{{- end -}}

{{- /*
A list: the context, the Job's pod. The same pod keeps its Job while that runs or has succeeded. After a failure, the name gains the Helm revision,
so that repeating the upgrade creates a new Job. Earlier retries are looked up by name, because the deployer may not be allowed to list Jobs.
A retry more than ten revisions old is not found, and the Job that then runs has nothing to apply.
*/ -}}
{{- define "syzygy.preDeployName" -}}
{{- $release := (index . 0).Release -}}
{{- $first := printf "%s-migrate-%s" ($release.Name | trunc 24 | trimSuffix "-") (index . 1 | sha256sum | trunc 10) -}}
{{- $candidates := list $first -}}
{{- range untilStep (sub $release.Revision 10 | max 2 | int) (int $release.Revision) 1 -}}
{{- $candidates = append $candidates (printf "%s-%d" $first .) -}}
{{- end -}}
{{- $name := $first -}}
{{- range $candidate := $candidates -}}
{{- with lookup "batch/v1" "Job" $release.Namespace $candidate -}}
{{- $name = $candidate -}}
{{- range (.status).conditions -}}
{{- if and (has .type (list "FailureTarget" "Failed")) (eq .status "True") -}}
{{- $name = printf "%s-%d" $first $release.Revision -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{- define "syzygy.preDeploy" -}}
{{- $s := .Values.syzygy -}}
{{- $args := $s.preDeploy.args | default list -}}
{{- $flags := list "--pre-deploy" -}}
{{- /* By default, the first cluster applies the migrations without waiting for the others. */ -}}
{{- if not (include "syzygy.flagValue" (list $args "--expect")) -}}
{{- $flags = append $flags "--quorum=1" -}}
{{- end -}}
{{- $pod := include "syzygy.migratePod" (dict "context" . "flags" $flags "args" $args "account" $s.jobs.serviceAccountName "delayStop" true) -}}
{{- $name := include "syzygy.preDeployName" (list . $pod) -}}
apiVersion: batch/v1
kind: Job
metadata:
  # Jobs are immutable, so each release needs a new name.
  {{- include "syzygy.metadata" (list . $name $s.preDeploy.annotations) | nindent 2 }}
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
    {{- $pod | nindent 4 }}
{{- end -}}

{{- define "syzygy.postDeploy" -}}
{{- $s := .Values.syzygy -}}
{{- $name := include "syzygy.cronJobName" (list . "after") -}}
{{- $args := $s.postDeploy.args | default list -}}
{{- $flags := list "--post-deploy" "--vote" "--unattended" -}}
{{- if or (include "syzygy.flagValue" (list $args "--quorum")) (include "syzygy.flagValue" (list $args "--expect")) -}}
{{- /* Either flag replaces both of the chart's, which must agree. */ -}}
{{- else if $s.expect -}}
{{- $parties := join "," $s.expect -}}
{{- $flags = concat $flags (list (print "--quorum=" (splitList "," $parties | uniq | len)) (print "--expect=" $parties)) -}}
{{- else if and (not (kindIs "slice" $s.regions)) (include "syzygy.text" $s.regions) (not (include "syzygy.flagValue" (list $args "--regions"))) -}}
{{- $flags = append $flags (print "--quorum=" (int $s.regions)) -}}
{{- end -}}
{{- with include "syzygy.text" $s.postDeploy.hold -}}
{{- $flags = append $flags (print "--hold=" .) -}}
{{- end -}}
{{- /* A longer wait is split into attempts of one minute, with a rollout check before each. */ -}}
{{- $wait := include "syzygy.seconds" $s.postDeploy.timeout | atoi | max 1 -}}
{{- $window := include "syzygy.flagValue" (list $args "--unused-for") | default $s.postDeploy.unusedFor | include "syzygy.seconds" | atoi -}}
{{- $givenTimeout := include "syzygy.flagValue" (list $args "--timeout") | include "syzygy.seconds" | atoi -}}
{{- with include "syzygy.text" $s.postDeploy.unusedFor -}}
{{- $flags = append $flags (print "--unused-for=" .) -}}
{{- end -}}
{{- $flags = append $flags (printf "--timeout=%ds" (add $window (min $wait 60))) -}}
{{- $account := $s.jobs.serviceAccountName -}}
{{- $rollout := $s.postDeploy.rollout -}}
{{- if and $rollout.enabled (not $account) -}}
{{- $account = $name -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "syzygy.metadata" (list . $name dict) | nindent 2 }}
automountServiceAccountToken: false
---
{{ end -}}
{{- if and $rollout.enabled $rollout.createRole -}}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "syzygy.metadata" (list . $name dict) | nindent 2 }}
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
  - apiGroups: [apps]
    resources: [deployments, statefulsets, daemonsets]
    verbs: [list]
  {{- /* Kubernetes refuses a Role with a permission that the deployer lacks, and few have one for a kind that does not exist. */}}
  {{- if kindIs "bool" $rollout.argo | ternary $rollout.argo (.Capabilities.APIVersions.Has "argoproj.io/v1alpha1/Rollout") }}
  - apiGroups: [argoproj.io]
    resources: [rollouts]
    verbs: [list]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "syzygy.metadata" (list . $name dict) | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ $account }}
---
{{ end -}}
# Votes once this cluster's rollout is complete. The run that finds the quorum reached and the release gate open applies the migrations.
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- /* Flux's variable substitution cannot parse the script. */}}
  {{- $annotations := merge (dict) ($s.postDeploy.annotations | default dict) (dict "kustomize.toolkit.fluxcd.io/substitute" "disabled") }}
  {{- include "syzygy.metadata" (list . $name $annotations) | nindent 2 }}
spec:
  schedule: {{ $s.postDeploy.schedule | quote }}
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 1
  jobTemplate:
    spec:
      backoffLimit: 0
      # Removes a pod that never starts, which would block all later runs. A running migration continues for the grace period.
      activeDeadlineSeconds: {{ add $wait (max $window $givenTimeout) 3600 }}
      template:
        {{- include "syzygy.migratePod" (dict "context" . "flags" $flags "args" $args "account" $account "waitSeconds" $wait) | nindent 8 }}
{{- end -}}

{{- define "syzygy.backfill" -}}
{{- $s := .Values.syzygy -}}
{{- $args := $s.backfill.args | default list -}}
{{- $seconds := include "syzygy.flagValue" (list $args "--for") | default $s.backfill.runFor | include "syzygy.seconds" | atoi -}}
{{- if lt $seconds 1 -}}
{{- fail "syzygy.backfill.runFor must be at least 1s: set it to how long one run may work, for example 50m" -}}
{{- end -}}
{{- $flags := list (printf "--for=%ds" $seconds) -}}
# Works on the queued background backfills. Each batch commits its cursor, so the pod can be stopped at any time.
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "syzygy.metadata" (list . (include "syzygy.cronJobName" (list . "backfill")) $s.backfill.annotations) | nindent 2 }}
spec:
  schedule: {{ $s.backfill.schedule | quote }}
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 1
  jobTemplate:
    spec:
      backoffLimit: 0
      # Removes a pod that never starts, which would block all later runs.
      activeDeadlineSeconds: {{ add $seconds 600 }}
      template:
        {{- include "syzygy.migratePod" (dict "context" . "command" (list "backfill" "run") "flags" $flags "args" $args "account" $s.jobs.serviceAccountName) | nindent 8 }}
{{- end -}}

{{- /*
The pod of a Job. A dict: context, command (default: migrate), flags (the chart's), args (the user's), account, and delayStop (pre-deploy) or
waitSeconds (post-deploy).
*/ -}}
{{- define "syzygy.migratePod" -}}
{{- $context := .context -}}
{{- $s := $context.Values.syzygy -}}
{{- $checksRollout := and .waitSeconds $s.postDeploy.rollout.enabled -}}
{{- /* Kubernetes refuses two mounts at one path. */ -}}
{{- $needsTmp := $checksRollout -}}
{{- range $s.extraVolumeMounts }}{{ if eq (clean .mountPath) "/tmp" }}{{ $needsTmp = false }}{{ end }}{{ end -}}
{{- /* An autoscaler may cut the grace period short. A backfill can stop at any time. */ -}}
{{- $annotations := dict -}}
{{- if or .delayStop .waitSeconds -}}
{{- $annotations = dict "cluster-autoscaler.kubernetes.io/safe-to-evict" "false" "karpenter.sh/do-not-disrupt" "true" -}}
{{- end -}}
metadata:
  labels:
    {{- merge (include "syzygy.jobLabels" $context | fromYaml) $s.jobs.podLabels | toYaml | nindent 4 }}
  {{- with mergeOverwrite $annotations ($s.jobs.podAnnotations | default dict) }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with .account }}
  serviceAccountName: {{ . }}
  serviceAccount: {{ . }} # unless Helm owns this deprecated alias too, it restores the name after a rollback
  {{- end }}
  automountServiceAccountToken: false
  restartPolicy: Never
  terminationGracePeriodSeconds: {{ int $s.jobs.terminationGracePeriodSeconds }}
  {{- with $s.imagePullSecrets }}
  imagePullSecrets:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- range $key := list "nodeSelector" "tolerations" "affinity" "priorityClassName" }}
  {{- with get $s.jobs $key }}
  {{- dict $key . | toYaml | nindent 2 }}
  {{- end }}
  {{- end }}
  {{- if not $s.platformAssignsUser }}
  securityContext:
    fsGroup: 7410
  {{- end }}
  initContainers:
    {{- include "syzygy.copy" $context | nindent 4 }}
    {{- range $s.jobs.extraContainers }}
    {{- include "syzygy.requireNativeSidecars" (list $context "syzygy.jobs.extraContainers") }}
    {{- merge (dict "restartPolicy" "Always") . | list | toYaml | nindent 4 }}
    {{- end }}
  containers:
    - name: syzygy-migrate
      image: {{ include "syzygy.image" $context | quote }}
      imagePullPolicy: {{ $s.image.pullPolicy }}
      workingDir: /syzygy/config
      command:
        {{- if .waitSeconds }}
        - bash
        - -c
        - |
          {{- include "syzygy.script" (list $context "post-deploy.sh") | nindent 10 }}
        - post-deploy
        {{- end }}
        - syzygy
        {{- .command | default (list "migrate") | toYaml | nindent 8 }}
        {{- $flags := prepend .flags (print "--dir=" (include "syzygy.directory" $context)) }}
        {{- include "syzygy.arguments" (list $flags .args) | trim | nindent 8 }}
      {{- if .delayStop }}
      # An upgrade deletes this Job. The hook delays SIGTERM until the migration ends, leaving the last minute for a rollback.
      lifecycle:
        preStop:
          exec:
            command:
              - sleep
              - {{ sub (int $s.jobs.terminationGracePeriodSeconds) 60 | quote }}
      {{- end }}
      {{- with $s.shardsSecret }}
      envFrom:
        - secretRef:
            name: {{ . | quote }}
      {{- end }}
      env:
        {{- include "syzygy.env" $context | nindent 8 }}
        {{- include "syzygy.databaseEnv" $s.database | nindent 8 }}
        {{- with include "syzygy.regionNames" $context }}
        - name: SYZYGY_REGIONS
          value: {{ . | quote }}
        {{- end }}
        {{- with .waitSeconds }}
        - name: WAIT_SECONDS
          value: {{ . | quote }}
        {{- end }}
        {{- if $checksRollout }}
        - name: ROLLOUT_IMAGE
          value: {{ tpl $s.migrations.image $context | quote }}
        {{- with $s.postDeploy.rollout.images }}
        - name: ROLLOUT_OTHER_IMAGES
          value: {{ tpl (join " " .) $context | quote }}
        {{- end }}
        {{- if eq (toString $s.postDeploy.rollout.argo) "false" }}
        - name: ROLLOUT_ARGO
          value: "false"
        {{- end }}
        - name: ROLLOUT_SELECTOR
          value: {{ $s.postDeploy.rollout.selector | quote }}
        - name: ROLLOUT_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        - name: ROLLOUT_POD
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        {{- end }}
      resources:
        {{- toYaml ($s.jobs.resources | default $s.resources) | nindent 8 }}
      securityContext:
        {{- include "syzygy.restricted" $context | nindent 8 }}
      volumeMounts:
        # For paths in preDeploy.args and postDeploy.args.
        - name: syzygy-migrations
          mountPath: /syzygy/migrations
          readOnly: true
        {{- include "syzygy.projectMounts" $context | nindent 8 }}
        {{- with include "syzygy.clientMounts" $context }}{{ trim . | nindent 8 }}{{ end }}
        {{- if $checksRollout }}
        - name: syzygy-api-access
          mountPath: /var/run/secrets/kubernetes.io/serviceaccount
          readOnly: true
        {{- end }}
        {{- if $needsTmp }}
        - name: syzygy-tmp
          mountPath: /tmp
        {{- end }}
  volumes:
    {{- include "syzygy.commonVolumes" (list $context $s.daemon.secret) | nindent 4 }}
    {{- if $needsTmp }}
    - name: syzygy-tmp
      emptyDir: {}
    {{- end }}
    {{- if $checksRollout }}
    # Mounted explicitly, so that the other containers do not get the token.
    - name: syzygy-api-access
      projected:
        sources:
          - serviceAccountToken:
              path: token
          - configMap:
              name: kube-root-ca.crt
    {{- end }}
{{- end -}}
