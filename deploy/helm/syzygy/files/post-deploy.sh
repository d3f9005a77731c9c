# shellcheck shell=bash
# post-deploy.sh COMMAND...: runs the command, which votes, only while this cluster's rollout of SYZYGY_RELEASE is complete.
# ROLLOUT_IMAGE is the application's image; without it, the rollout is not checked. The command is repeated for up to WAIT_SECONDS.
# ROLLOUT_POD, this pod's name, is set only if that image is `latest`.
set -eu
# Bash runs a trap only after the foreground command has exited, so deleting the pod does not interrupt a migration.
trap 'stopping=1' TERM
stopping=

# Prints "images|target|release" for a pod spec.
spec='{{define "spec"}}{{$target := ""}}{{$release := ""}}
  {{- range .containers}}{{.image}} {{end}}
  {{- range .initContainers}}{{if eq .name "syzygy-wait" "syzygy-sidecar"}}{{range .env}}
    {{- if eq .name "SYZYGY_TARGET"}}{{$target = .value}}{{else if eq .name "SYZYGY_RELEASE"}}{{$release = .value}}{{end}}
  {{- end}}{{end}}{{end}}|{{$target}}|{{$release}}{{"\n"}}{{end}}'
workload_rows='{{range .items}}{{.kind}}/{{.metadata.name}}|{{.metadata.generation}}|{{or .status.observedGeneration 0}}|
  {{- if eq .kind "DaemonSet"}}{{with .status}}
    {{- .desiredNumberScheduled}}|{{.currentNumberScheduled}}|{{or .updatedNumberScheduled 0}}|{{or .numberAvailable 0}}{{end}}
  {{- else}}{{.spec.replicas}}|{{or .status.replicas 0}}|{{or .status.updatedReplicas 0}}|{{or .status.availableReplicas 0}}
  {{- end}}|{{template "spec" .spec.template.spec}}{{end}}'
pod_rows='{{range .items}}{{.metadata.name}}|{{range .metadata.ownerReferences}}{{if .controller}}{{.kind}}/{{.name}}{{end}}{{end}}|
  {{- or .metadata.deletionTimestamp ""}}|{{range .status.conditions}}{{if eq .type "Ready"}}{{.status}}{{end}}{{end}}|
  {{- range .status.initContainerStatuses}}{{.imageID}} {{end}}{{range .status.containerStatuses}}{{.imageID}} {{end}}|
  {{- template "spec" .spec}}{{end}}'

list() { timeout 120 kubectl get --namespace "$ROLLOUT_NAMESPACE" "$@"; }

skip_vote() {
  echo "not voting: the rollout of $SYZYGY_RELEASE is not complete: $*. The next scheduled run checks again."
  exit 0
}

repository_of() { [[ ${1%@*} =~ ^(.*):[^/]*$ ]] && repository=${BASH_REMATCH[1]} || repository=${1%@*}; }

# Sets `version` from a row: "current", "other", or empty if it is not the application. Without Syzygy's containers, the image decides.
classify() {
  version=
  if [ -n "$target" ]; then
    [ "$target" = "$SYZYGY_TARGET" ] || return 0
    [ "$release" = "$SYZYGY_RELEASE" ] && version=current || version=other
    return 0
  fi
  repository_of "$ROLLOUT_IMAGE"
  local image ours=$repository
  for image in $images; do
    repository_of "$image"
    [ "$repository" = "$ours" ] || continue
    [[ $image == "$ROLLOUT_IMAGE" || $image == "$ROLLOUT_IMAGE"@* ]] && version=${version:-current} || version=other
  done
}

check_rollout() {
  local rows found='' pulled=''
  local -A workloads=()
  rows=$(list deployments.apps,statefulsets.apps,daemonsets.apps --selector "$ROLLOUT_SELECTOR" -o go-template="$spec$workload_rows")
  while IFS='|' read -r name generation observed wanted existing updated available images target release; do
    classify
    [ -n "$version" ] || continue
    [ "$version" = current ] || skip_vote "$name is configured for another release"
    [ "$generation" = "$observed" ] || skip_vote "the controller has not processed the change to $name"
    [ "$existing $updated $available" = "$wanted $wanted $wanted" ] ||
      skip_vote "$name needs $wanted replicas and has $existing ($updated updated, $available available)"
    workloads[$name]=1 found=1
  done <<<"$rows"

  # Every run pulls `latest` again, so its migrations can be newer than the application's pods.
  if [ -n "${ROLLOUT_POD:-}" ]; then
    pulled=$(list pods --field-selector "metadata.name=$ROLLOUT_POD" \
      -o 'jsonpath={.items[*].status.initContainerStatuses[?(@.name=="syzygy-migrations")].imageID}')
    [ -n "$pulled" ] || skip_vote "the digest of $ROLLOUT_IMAGE is not known yet"
  fi

  # A workload's status does not count terminating pods, which can still use the database.
  rows=$(list pods --selector "${ROLLOUT_SELECTOR:+$ROLLOUT_SELECTOR,}app.kubernetes.io/name!=syzygy-migrate" \
    --field-selector 'status.phase!=Succeeded,status.phase!=Failed' -o go-template="$spec$pod_rows")
  while IFS='|' read -r name owner deleted ready digests images target release; do
    classify
    [[ ! $owner =~ ^ReplicaSet/(.*)-[^-]*$ ]] || owner=Deployment/${BASH_REMATCH[1]}
    [ -n "$version${workloads[${owner:-none}]:-}" ] || continue
    [ "$version" != other ] || skip_vote "pod $name runs another release"
    [[ $digests == *"${pulled##*:}"* ]] || skip_vote "pod $name does not run the image that $ROLLOUT_IMAGE now names"
    [ -z "$deleted" ] || [ -n "$target" ] || skip_vote "pod $name is still terminating"
    # For other controllers, such as Argo Rollouts, only the pods can be checked.
    [ "${#workloads[@]}" != 0 ] || [ "$ready" = True ] || skip_vote "pod $name is not ready"
    found=1
  done <<<"$rows"

  [ -z "$found" ] || return 0
  echo "error: cannot check the rollout: no workload or pod in namespace $ROLLOUT_NAMESPACE has Syzygy's init containers or runs $ROLLOUT_IMAGE"
  echo "hint: correct syzygy.postDeploy.rollout.selector, or set syzygy.postDeploy.rollout.enabled=false to vote without this check."
  exit 1
}

# The default quorum, which --quorum overrides. It must not override the project's own list of regions.
[ -n "${SYZYGY_REGIONS:-}" ] || grep -Eqs "^\s*[\"']?(regions|expect)[\"']?\s*=" "${SYZYGY_CONFIG:-syzygy.toml}" || export SYZYGY_QUORUM=1

# check_rollout shows that the release is deployed, even with no replica. An earlier syzygy ignores the variable, but would refuse --deployed.
[ -z "${ROLLOUT_IMAGE:-}" ] || export SYZYGY_DEPLOYED=true

while :; do
  [ -z "${ROLLOUT_IMAGE:-}" ] || check_rollout
  [ -z "$stopping" ] || exit 143
  code=0
  "$@" || code=$?
  # 85: another party is applying. 86: the release gate is closed, or --unused-for holds a migration.
  [ "$code" = 85 ] || [ "$code" = 86 ] || exit "$code"
  [ "$SECONDS" -lt "$WAIT_SECONDS" ] || break
done
echo "The post-deploy migrations are pending. The next scheduled run tries again."
