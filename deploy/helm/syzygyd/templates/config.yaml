{{- with (.Values.config).text }}
# A Secret, because notification URLs are credentials.
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "syzygyd.configSecret" $ }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "syzygyd.labels" $ | nindent 4 }}
data:
  syzygyd.toml: {{ b64enc . | quote }}
{{- end }}
