# GitLab CI: lint and check the migrations of a merge request. Include this from .gitlab-ci.yml, and set your image and your directory. The
# findings appear in the job's log and, as a code quality report, in the merge request. The job does not run if no migration changed.
# GitLab shows findings only if the target branch also has a report, so the last job writes an empty one there.
# The job `migrations-replay` runs the branch's SQL as a superuser, which can read the job's variables. Limit every secret to the
# environments that deploy, or protect it. The PostgreSQL image needs production's major version and extensions.
migrations:
  image: $SYZYGY_IMAGE
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
      changes:
        paths: ["migrations/**/*", "syzygy.toml"]
  variables:
    SYZYGY_IMAGE: registry.example.com/syzygy:0.9.0 # docker build -t ... . in Syzygy's repository
    MIGRATIONS: migrations
    GIT_DEPTH: "0" # the merge base is found in the history
    # The checkout belongs to another user than the one that the image runs as.
    GIT_CONFIG_COUNT: "1"
    GIT_CONFIG_KEY_0: safe.directory
    GIT_CONFIG_VALUE_0: "*"
  script:
    - syzygy lint "$MIGRATIONS" --since "$CI_MERGE_REQUEST_DIFF_BASE_SHA" --output gitlab > gl-code-quality-report.json || true
    - syzygy check "$MIGRATIONS" --strict
  artifacts:
    when: always
    reports:
      codequality: gl-code-quality-report.json

migrations-replay:
  extends: migrations
  needs: [migrations]
  services:
    - name: postgres:17
      alias: scratch
  variables:
    POSTGRES_HOST_AUTH_METHOD: trust
  script:
    - syzygy check "$MIGRATIONS" --scratch postgresql://postgres@scratch/postgres
  artifacts: null

migrations-on-the-default-branch:
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  variables:
    GIT_STRATEGY: none
  script:
    - echo '[]' > gl-code-quality-report.json # an empty baseline: merged migrations are not reported
  artifacts:
    expire_in: never
    reports:
      codequality: gl-code-quality-report.json
