#   helm dependency update deploy/helm/example
#   helm upgrade --install orders deploy/helm/example --set image=registry.example.com/orders:1.42.0 --set syzygy.region=eu-west
image: registry.example.com/orders:1.42.0
replicas: 3
resources:
  requests:
    cpu: 100m
    memory: 128Mi
syzygy:
  target: orders-prod
  region: eu-west # set another name in each cluster
  regions: 3 # or their names, as in [eu-west, us-east, ap-south]
  migrations:
    image: "{{ .Values.image }}"
  database:
    secret: orders-database # the migrating role, for the Jobs only
  # Lets pods start while the daemon is down. It may be the application's own secret. Its role needs only:
  #   GRANT USAGE ON SCHEMA syzygy TO orders_app; GRANT SELECT ON ALL TABLES IN SCHEMA syzygy TO orders_app;
  reader:
    secret: orders-reader
  postDeploy:
    hold: 2h
