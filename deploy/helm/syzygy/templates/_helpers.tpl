{{- /* Internal templates. Applications include syzygy.jobs (_jobs.tpl), and syzygy.initContainers and syzygy.volumes (_application.tpl). */ -}}

{{- /* A string or an integer as text. Helm reads the integers of a values file as floats, which print with an exponent. */ -}}
{{- define "syzygy.text" -}}
{{- if kindIs "float64" . }}{{ int64 . }}{{ else if not (kindIs "invalid" .) }}{{ . }}{{ end -}}
{{- end -}}

{{- /* A duration such as 1h30m in whole seconds. */ -}}
{{- define "syzygy.seconds" -}}
{{- $milliseconds := dict "ms" 1 "" 1000 "s" 1000 "m" 60000 "h" 3600000 "d" 86400000 -}}
{{- $total := 0 -}}
{{- range regexFindAll "[0-9]+[a-z]*" (include "syzygy.text" .) -1 -}}
{{- $total = add $total (mul (regexFind "[0-9]+" . | atoi) (get $milliseconds (regexFind "[a-z]+" .))) -}}
{{- end -}}
{{- div $total 1000 -}}
{{- end -}}

{{- /* A list: arguments, a flag such as --timeout. Its value, as in --timeout=5s or --timeout 5s; "true" if it has none, and empty if it is absent. */ -}}
{{- define "syzygy.flagValue" -}}
{{- $flag := index . 1 -}}
{{- $value := "" -}}
{{- $follows := false -}}
{{- range index . 0 -}}
{{- $word := include "syzygy.text" . -}}
{{- if hasPrefix (print $flag "=") $word -}}
{{- $value = trimPrefix (print $flag "=") $word | default "true" -}}
{{- else if eq $word $flag -}}
{{- $value = "true" -}}
{{- else if and $follows $word (not (hasPrefix "-" $word)) -}}
{{- $value = $word -}}
{{- end -}}
{{- $follows = eq $word $flag -}}
{{- end -}}
{{- $value -}}
{{- end -}}

{{- /* A list: the chart's flags, the user's arguments. Syzygy refuses a repeated flag, so the chart omits those that the user passes. */ -}}
{{- define "syzygy.arguments" -}}
{{- $given := index . 1 -}}
{{- range index . 0 }}
{{- if not (include "syzygy.flagValue" (list $given (splitList "=" . | first))) }}
- {{ . | quote }}
{{- end }}
{{- end }}
{{- range $given }}
- {{ include "syzygy.text" . | quote }}
{{- end }}
{{- end -}}

{{- /* The application image's digest or tag. Empty if that is `latest` or missing. */ -}}
{{- define "syzygy.imageVersion" -}}
{{- $version := tpl .Values.syzygy.migrations.image . | regexFind ":[^:/]+$" | trimPrefix ":" -}}
{{- if ne $version "latest" }}{{ $version }}{{ end -}}
{{- end -}}

{{- /* The release gate tells old pods from new ones by this name, so it must change with every release. */ -}}
{{- define "syzygy.release" -}}
{{- $release := tpl (include "syzygy.text" .Values.syzygy.release) . | default (include "syzygy.imageVersion" .) -}}
{{- if not $release -}}
{{- fail (printf "the image %s has no tag or the tag latest, so the release gate cannot tell old pods from new ones. Use a unique tag or a digest, or set syzygy.release to a name that changes with every release" (tpl .Values.syzygy.migrations.image .)) -}}
{{- end -}}
{{- $release -}}
{{- end -}}

{{- define "syzygy.region" -}}
{{- /* The schema accepts unknown keys, and ignoring this one could rename the region. */ -}}
{{- with .Values.syzygy.party -}}
{{- fail (printf "syzygy.party is no longer supported: remove it, and set syzygy.region to %v. With --reuse-values, pass --set syzygy.party= --set syzygy.region=%v" . .) -}}
{{- end -}}
{{- .Values.syzygy.region | default "" -}}
{{- end -}}

{{- /* The names in syzygy.regions, separated by commas. Empty if that is a number. */ -}}
{{- define "syzygy.regionNames" -}}
{{- if kindIs "slice" .Values.syzygy.regions }}{{ join "," .Values.syzygy.regions }}{{ end -}}
{{- end -}}

{{- define "syzygy.check" -}}
{{- $s := .Values.syzygy -}}
{{- $region := include "syzygy.region" . -}}
{{- if not $s.target -}}
{{- fail "syzygy.target is missing" -}}
{{- end -}}
{{- if not $region -}}
{{- fail "syzygy.region is missing: set it to this cluster's name" -}}
{{- end -}}
{{- if and (include "syzygy.regionNames" .) (not (has $region $s.regions)) -}}
{{- fail (printf "the region %s is not one of syzygy.regions (%s). Correct the name, or add it to that list" $region (join ", " $s.regions)) -}}
{{- end -}}
{{- if not (tpl $s.migrations.image .) -}}
{{- fail "syzygy.migrations.image is missing: set it to the application's image, for example \"{{ .Values.image }}\"" -}}
{{- end -}}
{{- end -}}

{{- /* Helm ignores the kubeVersion of a dependency. A list: the context, the setting that adds a native sidecar. */ -}}
{{- define "syzygy.requireNativeSidecars" -}}
{{- $version := (index . 0).Capabilities.KubeVersion.Version -}}
{{- if not (semverCompare (index . 0).Subcharts.syzygy.Chart.KubeVersion $version) -}}
{{- fail (printf "%s needs the native sidecars of Kubernetes 1.29 or later; on %s the pod would never start. Upgrade the cluster. With helm template, pass the cluster's version in --kube-version" (index . 1) $version) -}}
{{- end -}}
{{- end -}}

{{- define "syzygy.image" -}}
{{- $image := .Values.syzygy.image -}}
{{ $image.repository }}:{{ $image.tag | default .Subcharts.syzygy.Chart.AppVersion }}{{ with $image.digest }}@{{ . }}{{ end }}
{{- end -}}

{{- /* A script from files/, without its comments. A list: the context, the file name. */ -}}
{{- define "syzygy.script" -}}
{{- regexReplaceAll "(?m)^ *(#.*)?\n" ((index . 0).Subcharts.syzygy.Files.Get (print "files/" (index . 1))) "" | trim -}}
{{- end -}}

{{- define "syzygy.restricted" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
runAsNonRoot: true
{{- if not .Values.syzygy.platformAssignsUser }}
runAsUser: 7410
runAsGroup: 7410
{{- end }}
capabilities:
  drop:
    - ALL
seccompProfile:
  type: RuntimeDefault
{{- end -}}

{{- define "syzygy.env" -}}
- name: SYZYGY_DAEMON
  value: {{ .Values.syzygy.daemon.address | quote }}
- name: SYZYGY_TARGET
  value: {{ .Values.syzygy.target | quote }}
- name: SYZYGY_PARTY
  value: {{ include "syzygy.region" . | quote }}
- name: SYZYGY_RELEASE
  value: {{ include "syzygy.release" . | quote }}
{{- if .Values.syzygy.daemon.secret }}
- name: SYZYGY_CA_FILE
  value: /run/secrets/syzygy/ca.crt
- name: SYZYGY_TOKEN_FILE
  value: /run/secrets/syzygy/token
{{- end }}
{{- with .Values.syzygy.daemon.serverName }}
- name: SYZYGY_SERVER_NAME
  value: {{ . | quote }}
{{- end }}
{{- with .Values.syzygy.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{- define "syzygy.databaseEnv" -}}
- name: SYZYGY_DATABASE
  valueFrom:
    secretKeyRef:
      name: {{ .secret }}
      key: {{ .key }}
{{- end -}}

{{- define "syzygy.clientMounts" -}}
{{- if .Values.syzygy.daemon.secret }}
- name: syzygy-client
  mountPath: /run/secrets/syzygy
  readOnly: true
{{- end }}
{{- with .Values.syzygy.extraVolumeMounts }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{- /* The copy's path ends in the original path, because the patterns in syzygy.toml can name parent directories. */ -}}
{{- define "syzygy.directory" -}}
/syzygy/image{{ print "/" .Values.syzygy.migrations.path | clean }}
{{- end -}}

{{- define "syzygy.projectMounts" -}}
- name: syzygy-migrations
  mountPath: {{ include "syzygy.directory" . | quote }}
  readOnly: true
- name: syzygy-config
  mountPath: /syzygy/config
  readOnly: true
{{- end -}}

{{- /* A list: the context, the secret with the daemon's token. */ -}}
{{- define "syzygy.commonVolumes" -}}
{{- $s := (index . 0).Values.syzygy -}}
- name: syzygy-migrations
  emptyDir: {}
- name: syzygy-config
  emptyDir: {}
{{- if $s.daemon.secret }}
- name: syzygy-client
  secret:
    secretName: {{ index . 1 }}
    defaultMode: 0444
{{- end }}
{{- with $s.extraVolumes }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{- /* The init container that copies the migrations and their configuration out of the application's image. */ -}}
{{- define "syzygy.copy" -}}
{{- $migrations := .Values.syzygy.migrations -}}
- name: syzygy-migrations
  image: {{ tpl $migrations.image . | quote }}
  {{- with $migrations.workingDir }}
  workingDir: {{ . | quote }}
  {{- end }}
  command:
    {{- if $migrations.copyConfig }}
    - sh
    - -c
    - |
      {{- include "syzygy.script" (list . "copy.sh") | nindent 6 }}
    - copy
    - {{ $migrations.path | quote }}
    {{- else }}
    - cp
    {{- /* After a node's restart, the earlier copy is still there, and may be read-only. */}}
    - -ruf
    - {{ printf "%s/." (trimSuffix "/" $migrations.path) | quote }}
    - /syzygy/migrations
    {{- end }}
  resources:
    {{- toYaml .Values.syzygy.resources | nindent 4 }}
  securityContext:
    {{- include "syzygy.restricted" . | nindent 4 }}
  volumeMounts:
    - name: syzygy-migrations
      mountPath: /syzygy/migrations
    - name: syzygy-config
      mountPath: /syzygy/config
{{- end -}}
