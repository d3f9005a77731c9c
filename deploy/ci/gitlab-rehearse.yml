# GitLab CI: rehearse a merge request's migrations on a copy of production, and link the table of times, locks and rows from the merge
# request. Include this from .gitlab-ci.yml, and set your image and the two commands that create and delete the copy. The first must run
# CREATE SCHEMA syzygy_rehearsal in the copy, and print only its URL.
#
# The branch's code can read the copy, so scope the variables for those commands to the environment "rehearsal", and protect that.
rehearse:
  image: registry.example.com/syzygy:0.9.0 # docker build -t ... . in Syzygy's repository
  environment:
    name: rehearsal
    action: verify
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
      changes:
        paths: ["migrations/**/*", "syzygy.toml"]
  script:
    - url=$(./create-copy "rehearsal-$CI_JOB_ID")
    - SYZYGY_DATABASE="$url" syzygy migrate --rehearse --output markdown > rehearsal.md
  after_script:
    - ./delete-copy "rehearsal-$CI_JOB_ID"
  artifacts:
    when: always
    expose_as: rehearsal
    paths: [rehearsal.md]
