{{ include "syzygy.jobs" . }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}
  labels:
    app.kubernetes.io/name: orders
    app.kubernetes.io/instance: {{ .Release.Name }}
spec:
  replicas: {{ .Values.replicas }}
  # Longer than syzygy.wait.timeout, so that the rollout does not fail while it waits for its migrations.
  progressDeadlineSeconds: 2400
  selector:
    matchLabels:
      app.kubernetes.io/name: orders
      app.kubernetes.io/instance: {{ .Release.Name }}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: orders
        app.kubernetes.io/instance: {{ .Release.Name }}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        {{- if not .Values.syzygy.platformAssignsUser }}
        runAsUser: 10001
        fsGroup: 7410
        {{- end }}
        seccompProfile:
          type: RuntimeDefault
      initContainers:
        {{- include "syzygy.initContainers" . | nindent 8 }}
      containers:
        - name: orders
          image: {{ .Values.image | quote }}
          ports:
            - name: http
              containerPort: 8080
          readinessProbe:
            httpGet:
              path: /healthz
              port: http
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
      volumes:
        {{- include "syzygy.volumes" . | nindent 8 }}
