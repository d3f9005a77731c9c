# The daemon, once: with the embedded store the clusters of all regions must reach this one.
#
#   kubectl create namespace syzygy
#   kubectl -n syzygy create secret generic syzygy-token --from-literal=token="$(openssl rand -hex 32)"
#   kubectl -n syzygy create secret tls syzygy-tls --cert=tls.crt --key=tls.key     # for the name that clients use
#   kubectl -n syzygy apply -f deploy/kubernetes/syzygyd.yaml
#
# Both ports ask for the token; only the probes' two paths do not.
apiVersion: v1
kind: Service
metadata:
  name: syzygyd
  labels:
    app.kubernetes.io/name: syzygyd
spec:
  # LoadBalancer: the other clusters come from outside. Restrict it to their addresses.
  type: LoadBalancer
  selector:
    app.kubernetes.io/name: syzygyd
  ports:
    - name: http
      port: 7410
      targetPort: http
      appProtocol: https
    - name: grpc
      port: 7411
      targetPort: grpc
      appProtocol: tls
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: syzygyd
  labels:
    app.kubernetes.io/name: syzygyd
spec:
  # One, never more: the embedded store has one writer, and a second daemon on the same directory refuses to start.
  replicas: 1
  serviceName: syzygyd
  selector:
    matchLabels:
      app.kubernetes.io/name: syzygyd
  template:
    metadata:
      labels:
        app.kubernetes.io/name: syzygyd
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 7410
        runAsGroup: 7410
        fsGroup: 7410
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: syzygyd
          image: registry.example.com/syzygy:0.9.0
          command:
            - syzygyd
            - --http=:7410
            - --grpc=:7411
            - --store=sqlite:/var/lib/syzygy
            - --tls-cert=/run/secrets/tls/tls.crt
            - --tls-key=/run/secrets/tls/tls.key
            - --token-file=/run/secrets/token/token
          ports:
            - name: http
              containerPort: 7410
            - name: grpc
              containerPort: 7411
          startupProbe:
            httpGet:
              path: /livez
              port: http
              scheme: HTTPS
            periodSeconds: 2
            failureThreshold: 60
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
              scheme: HTTPS
            periodSeconds: 5
          livenessProbe:
            httpGet:
              path: /livez
              port: http
              scheme: HTTPS
            periodSeconds: 10
            failureThreshold: 6
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
            limits:
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          volumeMounts:
            - name: state
              mountPath: /var/lib/syzygy
            - name: tls
              mountPath: /run/secrets/tls
              readOnly: true
            - name: token
              mountPath: /run/secrets/token
              readOnly: true
      volumes:
        - name: tls
          secret:
            secretName: syzygy-tls
            defaultMode: 0440
        - name: token
          secret:
            secretName: syzygy-token
            defaultMode: 0440
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: state
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 1Gi
