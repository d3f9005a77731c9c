{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "syzygyd.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "syzygyd.labels" . | nindent 4 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "syzygyd.selector" . | nindent 6 }}
      syzygy/scraped: "true" # not the headless Service as well
  endpoints:
    - port: http
      path: /metrics
      interval: {{ .Values.serviceMonitor.interval }}
      # As the rules in deploy/prometheus name it.
      relabelings:
        - targetLabel: job
          replacement: syzygy
      {{- if not .Values.insecure }}
      scheme: https
      tlsConfig:
        serverName: {{ .Values.serviceMonitor.serverName | default (printf "%s.%s.svc" (include "syzygyd.fullname" .) .Release.Namespace) }}
        {{- with .Values.tls.caKey }}
        ca:
          secret:
            name: {{ $.Values.tls.secret }}
            key: {{ . }}
        {{- end }}
      authorization:
        credentials:
          name: {{ .Values.token.secret }}
          key: {{ .Values.serviceMonitor.tokenKey | default .Values.token.key }}
      {{- end }}
{{- end }}
