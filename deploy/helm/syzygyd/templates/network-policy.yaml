{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "syzygyd.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "syzygyd.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "syzygyd.selector" . | nindent 6 }}
  policyTypes:
    - Ingress
  ingress:
    - ports:
        - port: http
        - port: grpc
      {{- if .Values.networkPolicy.from }}
      from:
        {{- toYaml .Values.networkPolicy.from | nindent 8 }}
      {{- else if .Values.insecure }}
      from:
        - podSelector: {}
      {{- else if eq .Values.service.type "ClusterIP" }}
      from:
        - namespaceSelector: {}
      {{- else }}
      # Any source: load balancers and nodes can rewrite the client's address, so the Service enforces loadBalancerSourceRanges.
      {{- end }}
    {{- with .Values.networkPolicy.metricsFrom }}
    - from:
        {{- toYaml . | nindent 8 }}
      ports:
        - port: http
    {{- end }}
{{- end }}
