# GitHub Actions: the checks that replay the migrations on a scratch server. Copy this to .github/workflows/schema.yml, and set your image
# and the PostgreSQL image, which must have production's major version and extensions. With `schema_file` in syzygy.toml, the check in
# github.yml needs this service and --scratch too. The secret DATABASE_URL names a role that can only read the schema syzygy.
# A private image needs the secrets REGISTRY_USER and REGISTRY_PASSWORD, of an account that can only pull.
name: schema

on:
  pull_request:
    paths: ["migrations/**", "syzygy.toml", "schema.txt"]
  schedule:
    - cron: "43 5 * * *"

permissions:
  contents: read

env:
  SYZYGY_IMAGE: registry.example.com/syzygy:0.9.0 # docker build -t ... . in Syzygy's repository
  SCRATCH: postgresql://postgres@127.0.0.1:5432/postgres

jobs:
  schema:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    services:
      scratch:
        image: postgres:17
        env:
          POSTGRES_HOST_AUTH_METHOD: trust
        ports: ["127.0.0.1:5432:5432"]
        options: --health-cmd "pg_isready -h 127.0.0.1" --health-interval 1s --health-retries 60
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the merge base is found in the history
          persist-credentials: false
      - name: Log in to the registry
        env:
          REGISTRY_USER: ${{ secrets.REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
        run: |
          if [ -n "$REGISTRY_PASSWORD" ]; then # a public image needs none, and a fork gets no secrets
            printenv REGISTRY_PASSWORD | docker login --username "$REGISTRY_USER" --password-stdin "${SYZYGY_IMAGE%%/*}"
          fi
      - name: Check the schema file
        if: github.event_name == 'pull_request'
        run: >-
          docker run --rm --network host --user "$(id -u):$(id -g)" --volume "$PWD:/repository:ro" --workdir /repository --env GITHUB_BASE_REF
          "$SYZYGY_IMAGE" syzygy check --scratch "$SCRATCH" --output github
      - name: Prove the new down migrations
        if: github.event_name == 'pull_request'
        run: >-
          docker run --rm --network host --user "$(id -u):$(id -g)" --volume "$PWD:/repository:ro" --workdir /repository --env GITHUB_BASE_REF
          "$SYZYGY_IMAGE" syzygy verify --down --scratch "$SCRATCH" --output github
      - name: Look for manual changes in production
        if: github.event_name == 'schedule'
        env:
          DATABASE_URL: ${{ secrets.DATABASE_URL }}
          # For tenants on other servers, add each SYZYGY_SHARD_<NAME> here, and its --env below.
        run: >-
          docker run --rm --network host --user "$(id -u):$(id -g)" --volume "$PWD:/repository:ro" --workdir /repository --env DATABASE_URL
          "$SYZYGY_IMAGE" syzygy drift --scratch "$SCRATCH"
