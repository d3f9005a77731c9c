# GitLab CI, for projects with [capture] in syzygy.toml: check that the captured SQL is what the built application runs. Include this from
# .gitlab-ci.yml. Set your images and the build's commands. PostgreSQL must have production's major version and extensions.
# It runs for every merge request, because a helper or a dependency can change a migration's SQL.
# It executes the branch's code, so give it no production secrets.
capture:
  image:
    name: registry.example.com/shop-build # your build tools, Git, and: COPY --from=syzygy-client / /usr/local/
    entrypoint: [""]
  services:
    - name: postgres:17
      alias: scratch
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  variables:
    POSTGRES_HOST_AUTH_METHOD: trust
    SYZYGY_SCRATCH: postgresql://postgres@scratch/postgres
    GIT_DEPTH: "0" # the merge base is found in the history
    # The checkout may belong to another user than the one that the image runs as.
    GIT_CONFIG_COUNT: "1"
    GIT_CONFIG_KEY_0: safe.directory
    GIT_CONFIG_VALUE_0: "*"
  script:
    - npm ci
    - npm run build # from the sources: a cached build could hide a difference
    - syzygy capture --check
