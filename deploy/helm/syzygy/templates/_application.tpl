{{- /* For `initContainers:` in the application's pods: wait for the pre-deploy migrations, then report the running release. */ -}}
{{- define "syzygy.initContainers" -}}
{{- include "syzygy.check" . -}}
{{- $s := .Values.syzygy -}}
{{- if $s.wait.enabled }}
{{ include "syzygy.copy" . }}
- name: syzygy-wait
  image: {{ include "syzygy.image" . | quote }}
  imagePullPolicy: {{ $s.image.pullPolicy }}
  workingDir: /syzygy/config
  command:
    - syzygy
    - wait
    - --pre-deploy
    - {{ print "--dir=" (include "syzygy.directory" .) | quote }}
    - --timeout={{ include "syzygy.text" $s.wait.timeout }}
    {{- if not $s.reader.secret }}
    # Overrides a development database in syzygy.toml.
    - --database
    - ""
    {{- end }}
  env:
    {{- include "syzygy.env" . | nindent 4 }}
    {{- if $s.reader.secret }}
    {{- include "syzygy.databaseEnv" $s.reader | nindent 4 }}
    {{- end }}
  resources:
    {{- toYaml $s.resources | nindent 4 }}
  securityContext:
    {{- include "syzygy.restricted" . | nindent 4 }}
  volumeMounts:
    {{- include "syzygy.projectMounts" . | nindent 4 }}
    {{- with include "syzygy.clientMounts" . }}{{ trim . | nindent 4 }}{{ end }}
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
    - --instance-file={{ if $s.sidecar.stateVolume }}/syzygy/state/syzygy-instance{{ else }}/run/syzygy/instance{{ end }}
    - --probe-file=/run/syzygy/may-start
    - --start-within={{ include "syzygy.text" $s.sidecar.startWithin }}
  env:
    {{- include "syzygy.env" . | nindent 4 }}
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
    - name: syzygy-run
      mountPath: /run/syzygy
    {{- with $s.sidecar.stateVolume }}
    - name: {{ . }}
      mountPath: /syzygy/state
    {{- end }}
    {{- with include "syzygy.clientMounts" . }}{{ trim . | nindent 4 }}{{ end }}
{{- end }}
{{- end -}}

{{- /* For `volumes:` in the application's pods. */ -}}
{{- define "syzygy.volumes" -}}
- name: syzygy-run
  emptyDir: {}
{{ include "syzygy.commonVolumes" (list . (.Values.syzygy.daemon.reporterSecret | default .Values.syzygy.daemon.secret)) }}
{{- end -}}
