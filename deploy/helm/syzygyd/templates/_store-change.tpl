{{- /* A quantity such as 1.5Gi in bytes. The API server normalises quantities, so their text cannot be compared. */ -}}
{{- define "syzygyd.bytes" -}}
{{- $units := dict "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 "Pi" 1125899906842624 "m" 0.001 -}}
{{- $unit := regexFind "[A-Za-z]+$" . -}}
{{- mulf (trimSuffix $unit .) (get $units $unit | default 1) | int64 -}}
{{- end -}}

{{- /* Kubernetes cannot change a StatefulSet's volume. Stops such an upgrade before it changes anything, and explains the procedure. */ -}}
{{- define "syzygyd.checkStoreChange" -}}
{{- $name := include "syzygyd.fullname" . -}}
{{- $kubectl := print "kubectl -n " .Release.Namespace -}}
{{- $installed := and .Release.IsUpgrade (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) -}}
{{- if $installed -}}
{{- $claims := $installed.spec.volumeClaimTemplates -}}
{{- if ne (empty $claims) (eq .Values.store.kind "shared") -}}
{{- fail (printf "store.kind cannot change while the daemons use the old store. Stop them, move the state with `syzygyd store migrate` if you need it (docs/kubernetes.md), and rerun the upgrade. This stops them and keeps the volume:\n  %s delete statefulset %s --cascade=foreground\n" $kubectl $name) -}}
{{- end -}}
{{- range $claims -}}
{{- $size := .spec.resources.requests.storage -}}
{{- if ne (include "syzygyd.bytes" $size) (include "syzygyd.bytes" $.Values.store.size) -}}
{{- $patch := dict "spec" (dict "resources" (dict "requests" (dict "storage" $.Values.store.size))) | toJson -}}
{{- fail (printf "an upgrade cannot change store.size from %s to %s. A volume can only grow, and only if its storage class allows expansion. Run these commands, which leave the daemon running, and rerun the upgrade:\n  %s patch pvc state-%s-0 -p '%s'\n  %s delete statefulset %s --cascade=orphan\n" $size $.Values.store.size $kubectl $name $patch $kubectl $name) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
