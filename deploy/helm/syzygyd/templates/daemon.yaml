{{- include "syzygyd.check" . }}
{{- $embedded := eq .Values.store.kind "embedded" }}
{{- $config := include "syzygyd.configSecret" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "syzygyd.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "syzygyd.labels" . | nindent 4 }}
  {{- with .Values.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ include "syzygyd.fullname" . }}-each
  {{- if not $embedded }}
  podManagementPolicy: Parallel # none of them is special
  {{- end }}
  selector:
    matchLabels:
      {{- include "syzygyd.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "syzygyd.labels" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- if or .Values.podAnnotations (.Values.config).text }}
      annotations:
        {{- with (.Values.config).text }}
        checksum/config: {{ sha256sum . | quote }}
        {{- end }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- end }}
    spec:
      {{- with include "syzygyd.serviceAccountName" . }}
      serviceAccountName: {{ . }}
      serviceAccount: {{ . }} # unless Helm owns this deprecated alias too, it restores the name after a rollback
      {{- end }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        {{- if not .Values.platformAssignsUser }}
        runAsUser: 7410
        runAsGroup: 7410
        fsGroup: 7410
        {{- end }}
        seccompProfile:
          type: RuntimeDefault
      {{- with .Values.extraInitContainers }}
      initContainers:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: syzygyd
          image: {{ include "syzygyd.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command:
            - syzygyd
            {{- /* The daemon refuses a repeated flag, so the chart omits those that extraArgs has. */}}
            {{- range $flag := include "syzygyd.flags" . | fromYamlArray }}
            {{- if not (join " " $.Values.extraArgs | printf " %s " | regexMatch (printf " %s[= ]" (splitList "=" $flag | first))) }}
            - {{ $flag }}
            {{- end }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ . | quote }}
            {{- end }}
          {{- if or (not $embedded) .Values.extraEnv }}
          env:
            {{- if not $embedded }}
            # Here and not among the arguments: it may hold a password, which process lists show.
            - name: SYZYGY_STORE
              {{- if .Values.store.addressFrom.name }}
              valueFrom:
                secretKeyRef:
                  name: {{ .Values.store.addressFrom.name }}
                  key: {{ .Values.store.addressFrom.key | default "address" }}
              {{- else }}
              value: {{ .Values.store.address | quote }}
              {{- end }}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- end }}
          ports:
            - name: http
              containerPort: 7410
            - name: grpc
              containerPort: 7411
          {{- $scheme := ternary "HTTP" "HTTPS" .Values.insecure }}
          startupProbe:
            httpGet:
              path: /livez
              port: http
              scheme: {{ $scheme }}
            periodSeconds: 2
            failureThreshold: 60
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
              scheme: {{ $scheme }}
            periodSeconds: 5
          # Not /readyz: to restart a daemon does not bring its store back.
          livenessProbe:
            httpGet:
              path: /livez
              port: http
              scheme: {{ $scheme }}
            periodSeconds: 10
            failureThreshold: 6
          {{- with .Values.resources }}
          resources:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          volumeMounts:
            {{- if $embedded }}
            - name: state
              mountPath: /var/lib/syzygy
            {{- end }}
            {{- if .Values.store.files }}
            - name: store
              mountPath: /run/secrets/store
              readOnly: true
            {{- end }}
            {{- if not .Values.insecure }}
            - name: tls
              mountPath: /run/secrets/tls
              readOnly: true
            - name: token
              mountPath: /run/secrets/token
              readOnly: true
            {{- end }}
            {{- if $config }}
            - name: config
              mountPath: /run/secrets/config
              readOnly: true
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
        {{- with .Values.extraContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        {{- if .Values.store.files }}
        - name: store
          secret:
            secretName: {{ .Values.store.files }}
            defaultMode: 0440
        {{- end }}
        {{- if not .Values.insecure }}
        - name: tls
          secret:
            secretName: {{ .Values.tls.secret }}
            defaultMode: 0440
        - name: token
          secret:
            secretName: {{ .Values.token.secret }}
            defaultMode: 0440
        {{- end }}
        {{- with $config }}
        - name: config
          secret:
            secretName: {{ . }}
            defaultMode: 0440
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- if .Values.affinity }}
      affinity:
        {{- toYaml .Values.affinity | nindent 8 }}
      {{- else if gt (int .Values.replicas) 1 }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "syzygyd.selector" . | nindent 20 }}
      {{- end }}
  {{- if $embedded }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: state
      spec:
        accessModes:
          - ReadWriteOnce
        {{- with .Values.store.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.store.size }}
  {{- end }}
