{{- define "syzygyd.fullname" -}}
{{- if .Values.fullnameOverride -}}
{{- .Values.fullnameOverride | trunc 52 | trimSuffix "-" -}}
{{- else if contains .Chart.Name .Release.Name -}}
{{- .Release.Name | trunc 52 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-%s" .Release.Name (default .Chart.Name .Values.nameOverride) | trunc 52 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}

{{- define "syzygyd.selector" -}}
app.kubernetes.io/name: {{ default .Chart.Name .Values.nameOverride | trunc 63 | trimSuffix "-" }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{- define "syzygyd.labels" -}}
{{ include "syzygyd.selector" . }}
app.kubernetes.io/version: {{ .Values.image.tag | default .Chart.AppVersion | splitList "@" | first | trunc 63 | trimAll "-_." | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63 }}
{{- end -}}

{{- define "syzygyd.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}{{ with .Values.image.digest }}@{{ . }}{{ end }}
{{- end -}}

{{- /* Some values are read as (.Values.a).b, because `helm upgrade --reuse-values` keeps only the defaults of the first installation. */ -}}
{{- define "syzygyd.serviceAccountName" -}}
{{- (.Values.serviceAccount).name | default (ternary (include "syzygyd.fullname" .) "" (eq true ((.Values.serviceAccount).create | default false))) -}}
{{- end -}}

{{- define "syzygyd.configSecret" -}}
{{- if (.Values.config).text }}{{ include "syzygyd.fullname" . }}-config{{ else }}{{ (.Values.config).secret | default "" }}{{ end -}}
{{- end -}}

{{- /* The daemon's flags that follow from the values. Without a host, it listens on IPv4 and IPv6. */ -}}
{{- define "syzygyd.flags" -}}
- --grpc=:7411
- --http=:7410
{{- with .Values.expireAfter }}
- --expire-after={{ . }}
{{- end }}
{{- if include "syzygyd.configSecret" . }}
- --config=/run/secrets/config/syzygyd.toml
{{- end }}
{{- if eq .Values.store.kind "embedded" }}
- --store=sqlite:/var/lib/syzygy
{{- end }}
{{- if .Values.insecure }}
- --insecure-listen
{{- else }}
- --tls-cert=/run/secrets/tls/tls.crt
- --tls-key=/run/secrets/tls/tls.key
- --token-file=/run/secrets/token/{{ .Values.token.key }}
{{- end }}
{{- end -}}

{{- /* Without appProtocol, a service mesh infers plain text from the port names. */ -}}
{{- define "syzygyd.servicePorts" -}}
- name: http
  port: 7410
  targetPort: http
  appProtocol: {{ ternary "http" "https" .Values.insecure }}
- name: grpc
  port: 7411
  targetPort: grpc
  appProtocol: {{ ternary "grpc" "tls" .Values.insecure }}
{{- end -}}

{{- /* Checks that involve several values, which the schema cannot express. */ -}}
{{- define "syzygyd.check" -}}
{{- if eq .Values.store.kind "embedded" -}}
{{- if gt (int .Values.replicas) 1 -}}
{{- fail "store.kind=embedded requires replicas=1. To run several daemons, set store.kind=shared" -}}
{{- end -}}
{{- if or .Values.store.address .Values.store.addressFrom.name -}}
{{- fail "store.address is for store.kind=shared; the embedded store is a volume" -}}
{{- end -}}
{{- else if not (or .Values.store.address .Values.store.addressFrom.name) -}}
{{- fail "store.kind=shared needs store.address, or store.addressFrom with a secret's name and key" -}}
{{- end -}}
{{- if and (not .Values.insecure) (not (and .Values.tls.secret .Values.token.secret)) -}}
{{- fail "tls.secret and token.secret are required. If something else protects both ports, set insecure=true" -}}
{{- end -}}
{{- if and (.Values.config).text (.Values.config).secret -}}
{{- fail "config.text and config.secret are both set. Use one of them" -}}
{{- end -}}
{{- include "syzygyd.checkStoreChange" . -}}
{{- end -}}
