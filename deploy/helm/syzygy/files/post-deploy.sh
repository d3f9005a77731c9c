# shellcheck shell=bash
# post-deploy.sh COMMAND...: runs the command, which votes, only while this cluster's rollout of SYZYGY_RELEASE is complete.
# ROLLOUT_IMAGE is the application's image; without it, the rollout is not checked. ROLLOUT_OTHER_IMAGES lists the release's other images, and
# ROLLOUT_POD is this pod's name. ROLLOUT_ARGO=false declares that the application has no Argo Rollout. The command is repeated for up to
# WAIT_SECONDS. Bash needs a writable /tmp for a list above 64 kB.
set -eu
# Bash runs a trap only after the foreground command has exited, so deleting the pod does not interrupt a migration.
trap 'stopping=1' TERM
stopping='' hint='' repeated='' vote=("$@")

# Prints "images|target|release|sidecar" for a pod or a pod template. Each image of the application is followed by "=" and the ID of what runs.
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
# A Rollout's workloadRef and that workload's observed generation, then a workload's row, whose second column says why the Rollout is unfinished.
# Replica counts cannot show that: until the promotion, an abort returns to the stable release, even if that has no pods.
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

# Prints this run's command as a pipeline must type it.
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

# For old code that the release gate cannot see. With this cluster's earlier vote, another cluster would apply the migrations.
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

# Sets `repository`, `tag` and `digest`.
parse_image() {
  repository=${1%@*} tag=latest digest=
  [[ $1 != *@* ]] || tag='' digest=${1#*@}
  [[ ! $repository =~ ^(.*):([^/]*)$ ]] || repository=${BASH_REMATCH[1]} tag=${BASH_REMATCH[2]}
}

# Sets `match` to "same" for an image of the release, "other" for another version of one, and "related" for the release's version in another
# repository, such as a worker's or a mirror. Admission controllers can replace a tag with the digest that this pod has pulled.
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

# Sets `version` from the row of $1: "current", "other", or empty if it is not the application. Syzygy's containers only repeat what the chart
# told them, and `kubectl set image` does not change that, so the images must confirm it.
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

# Appends the Argo Rollouts to `rows`, and records the Deployments that they refer to in `referenced`. Sets `forbidden` if the cluster has that
# kind but the Role does not cover it.
add_rollouts() {
  local answer selected deployments=$rows source observed_source source_row source_generation template
  local retry='check the API server. The next scheduled run tries again.'
  # Every account may read the list of kinds. Argo CD and Argo Workflows use the same API group.
  answer=$(list --raw /apis/argoproj.io/v1alpha1 2>&1) || [[ $answer == *'(NotFound)'* ]] || cannot_check "$answer" "$retry"
  [[ $answer == *'"rollouts"'* ]] || return 0
  if ! answer=$(list rollouts.argoproj.io -o go-template="$spec$rollout_rows" 2>&1); then
    [[ $answer == *'(Forbidden)'* ]] || cannot_check "$answer" "$retry"
    forbidden=1
    return
  fi
  # The selector may match only the Rollout, or only its Deployment.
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
      # A change to the Deployment leaves the Rollout's own generation as it is.
      [ "${observed_source:-$source_generation}" = "$source_generation" ] || state="has not processed the change to $source"
      referenced[$source]=1
    fi
    rows+=$'\n'"$name|$state|$generation|$observed|$wanted|$existing|$updated|$available|$template"
  done <<<"$answer"
}

# Pods cannot show that a deployment is final, so only a controller's status counts.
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

# Reads every row before it gives a reason, because a later one may need withdraw_vote.
check_rollout() {
  local rows image found='' forbidden='' unchecked='' pulled='' moving='' reasons=()
  local -A workloads=() referenced=() reporting=() elsewhere=()
  if [ -n "${ROLLOUT_POD:-}" ]; then
    pulled=$(list pods --field-selector "metadata.name=$ROLLOUT_POD" \
      -o 'jsonpath={.items[*].status.initContainerStatuses[?(@.name=="syzygy-migrations")].imageID}')
    # Every run pulls `latest` again, so its migrations can be newer than the application's pods.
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
    # Helm can upgrade the application while an earlier run still waits. That rollout keeps the vote, and so its hold.
    [[ $version == current || -n ${referenced[$name]:-} || (-n $repeated && $available != 0) ]] || elsewhere[$name]=$release
    [ "$generation" = "$observed" ] || reasons+=("the controller has not processed the change to $name")
    [ -z "$state" ] || reasons+=("$name $state")
    [ "$existing $updated $available" = "$wanted $wanted $wanted" ] ||
      reasons+=("$name needs $wanted replicas and has $existing ($updated updated, $available available)")
    workloads[$name]=1
    # A Deployment without replicas may only hold the template of a Rollout.
    [[ -n $forbidden && $name == Deployment/* && $wanted == 0 ]] || found=1
  done <<<"$rows"

  # A workload's status does not count terminating pods, which can still use the database.
  rows=$(list pods --selector "${ROLLOUT_SELECTOR:+$ROLLOUT_SELECTOR,}app.kubernetes.io/name!=syzygy-migrate" \
    --field-selector 'status.phase!=Succeeded,status.phase!=Failed' -o go-template="$spec$pod_rows")
  while IFS='|' read -r name owner kind restart deleted ready digests images target release sidecar; do
    classify "pod $name"
    [[ ! $owner =~ ^ReplicaSet/(.*)-[^-]*$ ]] || owner=${kind:-Deployment}/${BASH_REMATCH[1]}
    local managed=${workloads[${owner:-none}]:-}
    [ -n "$version$managed" ] || continue
    # An ordinary rollout keeps the previous release's vote, and so its hold.
    [ "$version" != other ] || [ -n "$sidecar$managed" ] || withdraw_vote "pod $name runs another release"
    [ "$version" != other ] || reasons+=("pod $name runs another release")
    [[ -z $sidecar || $ready != True || -n $deleted ]] || reporting[:$release]=1
    # Each container pulls `latest` by itself. In a pod with other images, only the copy of the migrations shows it.
    for image in $images; do [[ $image != "$ROLLOUT_IMAGE="?* || $image == *"${pulled##*:}" ]] || digests=; done
    [[ -z $moving || $digests == *"${pulled##*:}"* ]] || reasons+=("pod $name does not run the image that $ROLLOUT_IMAGE now names")
    [ -z "$deleted" ] || [ -n "$target" ] || reasons+=("pod $name is still terminating")
    # Jobs and single pods have no rollout.
    [[ -n $managed$deleted || -z $owner || $restart != Always ]] || unchecked=$owner
  done <<<"$rows"

  # A sidecar closes the release gate only once its pod has started.
  for name in "${!elsewhere[@]}"; do
    [ -z "${reporting[:${elsewhere[$name]}]:-}" ] || continue
    withdraw_vote "$name is configured for another release, and no pod of that release is ready"
  done

  [ "${#reasons[@]}" = 0 ] || skip_vote "${reasons[0]}"
  require_controllers
}

# The default quorum, which --quorum overrides. It must not override the user's own quorum or list of regions.
[[ -n ${SYZYGY_QUORUM:-}${SYZYGY_EXPECT:-}${SYZYGY_REGIONS:-} || " $* " =~ \ --(regions|expect)[\ =] ]] ||
  grep -Eqs "^\s*[\"']?(regions|expect)[\"']?\s*=" "${SYZYGY_CONFIG:-syzygy.toml}" || export SYZYGY_QUORUM=1

# check_rollout shows that the release is deployed, even with no replica.
[ -z "${ROLLOUT_IMAGE:-}" ] || export SYZYGY_DEPLOYED=true

while :; do
  [ -z "${ROLLOUT_IMAGE:-}" ] || check_rollout
  [ -z "$stopping" ] || exit 143
  code=0
  "$@" || code=$?
  # 85: another region is applying. 86: the release gate is closed, or --unused-for holds a migration.
  [ "$code" = 85 ] || [ "$code" = 86 ] || exit "$code"
  [ "$SECONDS" -lt "$WAIT_SECONDS" ] || break
  repeated=1
done
echo "The post-deploy migrations are pending. The next scheduled run tries again."
