# For clients.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "syzygyd.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "syzygyd.labels" . | nindent 4 }}
    syzygy/scraped: "true"
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- if eq (int .Values.replicas) 1 }}
  # No other daemon could answer, and this one can tell clients that its store is unreachable.
  publishNotReadyAddresses: true
  {{- end }}
  {{- with .Values.service.externalTrafficPolicy }}
  externalTrafficPolicy: {{ . }}
  {{- end }}
  {{- with .Values.service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  selector:
    {{- include "syzygyd.selector" . | nindent 4 }}
  ports:
    {{- include "syzygyd.servicePorts" . | nindent 4 }}
---
# Each daemon by its own name, {{ include "syzygyd.fullname" . }}-0.{{ include "syzygyd.fullname" . }}-each: a client that is given all of them
# goes to another at once when one is gone, and needs no Service to notice it first.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "syzygyd.fullname" . }}-each
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "syzygyd.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # During an outage of the store, the names still resolve, and clients learn the cause.
  publishNotReadyAddresses: true
  selector:
    {{- include "syzygyd.selector" . | nindent 4 }}
  ports:
    {{- include "syzygyd.servicePorts" . | nindent 4 }}
