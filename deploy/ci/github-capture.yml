# GitHub Actions, for projects with [capture] in syzygy.toml: check that the captured SQL is what the built application runs. Copy this to
# .github/workflows/capture.yml. Set your images and the build's commands. PostgreSQL must have production's major version and extensions.
# It runs for every pull request, because a helper or a dependency can change a migration's SQL.
# It executes the branch's code, so give it no production secrets.
# A private image needs the secrets REGISTRY_USER and REGISTRY_PASSWORD, of an account that can only pull.
name: capture

on:
  pull_request:

permissions:
  contents: read

env:
  APPLICATION_IMAGE: registry.example.com/shop-build # your build tools, Git, and: COPY --from=syzygy-client / /usr/local/
  SYZYGY_SCRATCH: postgresql://postgres@127.0.0.1:5432/postgres

jobs:
  capture:
    runs-on: ubuntu-latest
    timeout-minutes: 20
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
            printenv REGISTRY_PASSWORD | docker login --username "$REGISTRY_USER" --password-stdin "${APPLICATION_IMAGE%%/*}"
          fi
      - name: Build the application, and compare its migrations with the captured files
        run: |
          docker run --rm --network host --user "$(id -u):$(id -g)" --volume "$PWD:/repository" --workdir /repository \
            --env HOME=/tmp --env GITHUB_BASE_REF --env SYZYGY_SCRATCH --entrypoint sh "$APPLICATION_IMAGE" -ec '
              npm ci
              npm run build # from the sources: a cached build could hide a difference
              syzygy capture --check
            '
