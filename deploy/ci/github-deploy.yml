# GitHub Actions: deploy each commit of the default branch to one region after another. Copy this to .github/workflows/deploy.yml, and set
# your image, the regions of your syzygy.toml, and your deployment command. Each region is a GitHub environment with the secrets
# DATABASE_URL and SYZYGY_TOKEN. Start each instance with `syzygy run -- COMMAND`, and the same SYZYGY_REGION and SYZYGY_RELEASE.
name: deploy

on:
  push:
    branches: [main]
  schedule:
    - cron: "17 * * * *" # applies the post-deploy migrations once the old release has stopped everywhere and the hold has ended

permissions:
  contents: read

concurrency: deploy-${{ github.event_name }}

env:
  SYZYGY_IMAGE: registry.example.com/syzygy:0.2.0 # docker build -t ... . in Syzygy's repository

jobs:
  region:
    strategy:
      max-parallel: 1
      matrix:
        region: [eu, us, ap]
    runs-on: ubuntu-latest
    environment: ${{ matrix.region }}
    env:
      SYZYGY_REGION: ${{ matrix.region }}
      SYZYGY_RELEASE: ${{ github.sha }} # a scheduled run does not vote in a region that runs another release
      SYZYGY_TOKEN_FILE: /token
      DATABASE_URL: ${{ secrets.DATABASE_URL }}
    steps:
      - uses: actions/checkout@v4
      - name: Set up syzygy
        env:
          TOKEN: ${{ secrets.SYZYGY_TOKEN }}
        run: |
          (umask 077 && printenv TOKEN > "$RUNNER_TEMP/token")
          mkdir "$RUNNER_TEMP/bin" && echo "$RUNNER_TEMP/bin" >> "$GITHUB_PATH"
          cat > "$RUNNER_TEMP/bin/syzygy" <<'SCRIPT'
          #!/bin/sh
          exec docker run --rm --user "$(id -u):$(id -g)" --volume "$PWD:/repository:ro" --workdir /repository \
            --volume "$RUNNER_TEMP/token:/token:ro" --env SYZYGY_TOKEN_FILE --env SYZYGY_REGION --env SYZYGY_RELEASE --env DATABASE_URL \
            "$SYZYGY_IMAGE" syzygy "$@"
          SCRIPT
          chmod +x "$RUNNER_TEMP/bin/syzygy"
      - name: Migrate before the deployment
        if: github.event_name == 'push'
        run: syzygy migrate --pre-deploy
      - name: Deploy, and wait until the rollout has finished
        if: github.event_name == 'push'
        run: ./deploy "$SYZYGY_REGION" "$SYZYGY_RELEASE"
      - name: Migrate after the deployment
        run: syzygy migrate --post-deploy # exits 0 while the migrations wait for other regions or the hold
