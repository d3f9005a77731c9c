{{- /* For `initContainers:` in the application's pods: wait for the pre-deploy migrations, check the schema, then report the running release. */ -}}
{{- define "syzygy.initContainers" -}}
{{- include "syzygy.check" . -}}
{{- $s := .Values.syzygy -}}
{{- if $s.wait.enabled }}
{{ include "syzygy.copy" . }}
- name: syzygy-wait
  command:
    - syzygy
    - wait
    - --pre-deploy
    {{- /* The next container decides, because a drop that has not begun can still stop for a reported pod. */}}
    - --allow-incompatible
    {{- include "syzygy.readerFlags" . | nindent 4 }}
  {{- include "syzygy.reader" . | nindent 2 }}
# Fails if the release is known to be incompatible with the schema, so that its rollout stalls and the working pods stay.
- name: syzygy-check
  {{- if $s.sidecar.enabled }}
  command:
    - syzygy
    - run
    {{- /* If the end of this brief instance is not reported, the sidecar reports it. */}}
    - --instance-file={{ include "syzygy.instanceFile" . }}
    {{- include "syzygy.readerFlags" . | nindent 4 }}
    - --
    - sh
    - -c
    - exit 0
  {{- include "syzygy.reader" . | nindent 2 }}
    {{- include "syzygy.instanceMounts" . | nindent 4 }}
  {{- else }}
  {{- /* `run` would report an instance, and the release gate would then take this application's silence to mean that no old pod is left. */}}
  command:
    - sh
    - -c
    - |
      {{- include "syzygy.script" (list . "check.sh") | nindent 6 }}
    - check
    {{- include "syzygy.readerFlags" . | nindent 4 }}
  {{- include "syzygy.reader" . | nindent 2 }}
  {{- end }}
{{- end }}
{{- if $s.sidecar.enabled }}
{{- include "syzygy.requireNativeSidecars" (list . "syzygy.sidecar.enabled") }}
# Keep this last, so that it starts immediately before the application and stops after it.
- name: syzygy-sidecar
  image: {{ include "syzygy.image" . | quote }}
  imagePullPolicy: {{ $s.image.pullPolicy }}
  restartPolicy: Always
  command:
    - syzygy
    - sidecar
    - --instance-file={{ include "syzygy.instanceFile" . }}
    - --probe-file=/run/syzygy/may-start
    - --start-within={{ include "syzygy.text" $s.sidecar.startWithin }}
  env:
    {{- include "syzygy.env" . | nindent 4 }}
    {{- if $s.reader.secret }}
    {{- include "syzygy.databaseEnv" $s.reader | nindent 4 }}
    {{- end }}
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
    {{- toYaml $s.resources | nindent 4 }}
  securityContext:
    {{- include "syzygy.restricted" . | nindent 4 }}
  volumeMounts:
    {{- include "syzygy.instanceMounts" . | nindent 4 }}
    {{- with include "syzygy.clientMounts" . }}{{ trim . | nindent 4 }}{{ end }}
{{- end }}
{{- end -}}

{{- /* For `volumes:` in the application's pods. */ -}}
{{- define "syzygy.volumes" -}}
- name: syzygy-run
  emptyDir: {}
{{ include "syzygy.commonVolumes" (list . (.Values.syzygy.daemon.reporterSecret | default .Values.syzygy.daemon.secret)) }}
{{- end -}}

{{- /* The rest are internal. */ -}}

{{- define "syzygy.readerFlags" -}}
- {{ print "--dir=" (include "syzygy.directory" .) | quote }}
- --timeout={{ include "syzygy.text" .Values.syzygy.wait.timeout }}
{{- if not .Values.syzygy.reader.secret }}
# Overrides a development database in syzygy.toml.
- --database
- ""
{{- end }}
{{- end -}}

{{- /* The fields of a container that compares the copied migrations with the schema. They end with its volumeMounts. */ -}}
{{- define "syzygy.reader" -}}
{{- $s := .Values.syzygy -}}
image: {{ include "syzygy.image" . | quote }}
imagePullPolicy: {{ $s.image.pullPolicy }}
workingDir: /syzygy/config
env:
  {{- include "syzygy.env" . | nindent 2 }}
  {{- if $s.reader.secret }}
  {{- include "syzygy.databaseEnv" $s.reader | nindent 2 }}
  {{- end }}
resources:
  {{- toYaml $s.resources | nindent 2 }}
securityContext:
  {{- include "syzygy.restricted" . | nindent 2 }}
volumeMounts:
  {{- include "syzygy.projectMounts" . | nindent 2 }}
  {{- with include "syzygy.clientMounts" . }}{{ trim . | nindent 2 }}{{ end }}
{{- end -}}

{{- define "syzygy.instanceFile" -}}
{{- if .Values.syzygy.sidecar.stateVolume }}/syzygy/state/syzygy-instance{{ else }}/run/syzygy/instance{{ end -}}
{{- end -}}

{{- define "syzygy.instanceMounts" -}}
- name: syzygy-run
  mountPath: /run/syzygy
{{- with .Values.syzygy.sidecar.stateVolume }}
- name: {{ . }}
  mountPath: /syzygy/state
{{- end }}
{{- end -}}
