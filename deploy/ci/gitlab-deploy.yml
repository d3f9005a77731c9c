# GitLab CI: deploy each commit of the default branch to one region after another. Include this from .gitlab-ci.yml, and set your image, the
# regions of your syzygy.toml, and your deployment command. Each region is an environment with the variable DATABASE_URL and the file
# variable SYZYGY_TOKEN_FILE. Start each instance with `syzygy run -- COMMAND`, and the same SYZYGY_REGION and SYZYGY_RELEASE.
# For tenants on other servers, add each SYZYGY_SHARD_<NAME> beside DATABASE_URL.
#
# Add an hourly pipeline schedule for the default branch. It applies the post-deploy migrations once the old release has stopped everywhere
# and the hold has ended. Only a deployment votes.
#
# By default, GitLab starts a region's waiting jobs in any order, so an older commit can deploy last. This file cannot set the order. After
# the first pipeline, run this for each region:
#
#   glab api --method PUT projects/:id/resource_groups/eu --field process_mode=oldest_first
#
# Under Settings > CI/CD, also select "Prevent outdated deployment jobs" and "Allow job retries for rollback deployments". To roll back,
# cancel the pipeline in progress, and retry the earlier commit's deployment jobs.
.region:
  image: registry.example.com/deployer:1 # an image with syzygy and your deployment tools
  stage: deploy
  environment: $SYZYGY_REGION
  resource_group: $SYZYGY_REGION
  variables:
    SYZYGY_RELEASE: $CI_COMMIT_SHA

.deploy:
  extends: .region
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && $CI_PIPELINE_SOURCE != "schedule"
  script:
    - syzygy migrate --pre-deploy
    - ./deploy "$SYZYGY_REGION" "$SYZYGY_RELEASE" # must wait until the rollout has finished
    - syzygy migrate --post-deploy --deployed || exit 99 # exits 0 while the migrations wait for other regions or the hold
  allow_failure:
    exit_codes: 99 # a failed post-deploy stage is shown as a warning, and does not keep the release from the other regions

deploy-eu:
  extends: .deploy
  variables: {SYZYGY_REGION: eu}

deploy-us:
  extends: .deploy
  needs: [deploy-eu]
  variables: {SYZYGY_REGION: us}

deploy-ap:
  extends: .deploy
  needs: [deploy-us]
  variables: {SYZYGY_REGION: ap}

post-deploy:
  extends: .region
  needs: [] # a failing test on the branch must not skip this job
  environment: {name: $SYZYGY_REGION, action: access}
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && $CI_PIPELINE_SOURCE == "schedule" && $SCHEDULE != "drift"
  parallel:
    matrix:
      - SYZYGY_REGION: [eu, us, ap]
  script:
    - syzygy migrate --post-deploy
