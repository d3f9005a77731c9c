# GitLab CI: the checks that replay the migrations on a scratch server. Include this from .gitlab-ci.yml, and set your image and the
# PostgreSQL image, which must have production's major version and extensions. With `schema_file` in syzygy.toml, the check in gitlab.yml
# needs this service and --scratch too. Add a daily pipeline schedule with the variables SCHEDULE=drift and DATABASE_URL, which names a role
# that can only read the schema syzygy.
.scratch:
  image: registry.example.com/syzygy:0.9.0 # docker build -t ... . in Syzygy's repository
  services:
    - name: postgres:17
      alias: scratch
  variables:
    POSTGRES_HOST_AUTH_METHOD: trust
    SCRATCH: postgresql://postgres@scratch/postgres
    GIT_DEPTH: "0" # the merge base is found in the history
    # The checkout belongs to another user than the one that the image runs as.
    GIT_CONFIG_COUNT: "1"
    GIT_CONFIG_KEY_0: safe.directory
    GIT_CONFIG_VALUE_0: "*"

schema:
  extends: .scratch
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
      changes:
        paths: ["migrations/**/*", "syzygy.toml", "schema.txt"]
  script:
    - syzygy check --scratch "$SCRATCH"
    - syzygy verify --down --scratch "$SCRATCH"

drift:
  extends: .scratch
  needs: [] # a failing build on the branch must not skip this job
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule" && $SCHEDULE == "drift"
  script:
    - syzygy drift --scratch "$SCRATCH"
