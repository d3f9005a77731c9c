# GitHub Actions: deploy each commit of the default branch to one region after another. Copy this to .github/workflows/deploy.yml, and set
# your image, the regions of your syzygy.toml, and your deployment command. Start each instance with `syzygy run -- COMMAND`, and the same
# SYZYGY_REGION and SYZYGY_RELEASE.
#
# It needs the repository secrets SYZYGY_TOKEN, REGISTRY_USER and REGISTRY_PASSWORD, the database URL of each region, and
# SYZYGY_CA if the daemon's certificate is from a private CA. Only deployments use the regions' environments, and wait for their reviewers.
# For tenants on other servers, add each SYZYGY_SHARD_<NAME> beside DATABASE_URL.
#
# To roll back, run this workflow by hand with the earlier commit. That cancels the deployment in progress, and the next push waits for it.
name: deploy

on:
  push:
    branches: [main]
  workflow_dispatch:
    inputs:
      commit:
        description: The full hash of the commit to deploy
        required: true
  schedule:
    - cron: "17 * * * *" # applies the post-deploy migrations once the old release has stopped everywhere and the hold has ended

permissions:
  contents: read

concurrency:
  group: deploy-${{ github.event_name == 'schedule' && 'schedule' || 'push' }}
  cancel-in-progress: ${{ github.event_name == 'workflow_dispatch' }}

env:
  SYZYGY_IMAGE: registry.example.com/syzygy:0.9.0 # docker build -t ... . in Syzygy's repository
  SYZYGY_RELEASE: ${{ inputs.commit || github.sha }} # a scheduled run applies what is ready, from any later commit
  SYZYGY_TOKEN_FILE: /secrets/token

jobs: # one for each region, because a matrix starts its jobs in any order
  eu:
    runs-on: ubuntu-latest
    environment: ${{ github.event_name != 'schedule' && 'eu' || '' }}
    env:
      SYZYGY_REGION: eu
      DATABASE_URL: ${{ secrets.DATABASE_URL_EU }}
    steps: &steps
      - uses: actions/checkout@v4
        with:
          ref: ${{ env.SYZYGY_RELEASE }}
          fetch-depth: ${{ inputs.commit && '0' || '1' }}
      - name: Check the commit to roll back to
        if: github.event_name == 'workflow_dispatch'
        # Under a tag's name, the same code would count as another release.
        run: |
          if [ "$(git rev-parse HEAD)" != "$SYZYGY_RELEASE" ] || ! git merge-base --is-ancestor HEAD "$GITHUB_SHA"; then
            echo "::error::$SYZYGY_RELEASE is not the full hash of a commit on $GITHUB_REF_NAME. Copy it from git log." && exit 1
          fi
      - name: Set up syzygy
        env:
          TOKEN: ${{ secrets.SYZYGY_TOKEN }}
          CA: ${{ secrets.SYZYGY_CA }}
          REGISTRY_USER: ${{ secrets.REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
        run: |
          printenv REGISTRY_PASSWORD | docker login --username "$REGISTRY_USER" --password-stdin "${SYZYGY_IMAGE%%/*}"
          mkdir -m 700 "$RUNNER_TEMP/secrets" && printenv TOKEN > "$RUNNER_TEMP/secrets/token"
          if [ -n "$CA" ]; then
            printenv CA > "$RUNNER_TEMP/secrets/ca.crt" && echo SYZYGY_CA_FILE=/secrets/ca.crt >> "$GITHUB_ENV"
          fi
          mkdir "$RUNNER_TEMP/bin" && echo "$RUNNER_TEMP/bin" >> "$GITHUB_PATH"
          cat > "$RUNNER_TEMP/bin/syzygy" <<'SCRIPT'
          #!/bin/bash
          # Passes every setting, such as the SYZYGY_TARGET of a staging environment.
          for name in DATABASE_URL "${!SYZYGY_@}"; do variables+=(--env "$name"); done
          exec docker run --rm --user "$(id -u):$(id -g)" --volume "$PWD:/repository:ro" --workdir /repository \
            --volume "$RUNNER_TEMP/secrets:/secrets:ro" "${variables[@]}" "$SYZYGY_IMAGE" syzygy "$@"
          SCRIPT
          chmod +x "$RUNNER_TEMP/bin/syzygy"
      - name: Migrate before the deployment
        if: github.event_name != 'schedule'
        run: syzygy migrate --pre-deploy
      - name: Deploy, and wait until the rollout has finished
        if: github.event_name != 'schedule'
        run: ./deploy "$SYZYGY_REGION" "$SYZYGY_RELEASE"
      - name: Migrate after the deployment
        if: github.event_name != 'schedule'
        # It exits 0 while the migrations wait for other regions or the hold. A failure must not keep the release from the other regions.
        run: syzygy migrate --post-deploy --deployed || echo "::error::The post-deploy stage failed in $SYZYGY_REGION; see syzygy status."
      - name: Apply the post-deploy migrations that are ready
        if: github.event_name == 'schedule'
        run: syzygy migrate --post-deploy

  us:
    needs: eu
    if: ${{ success() || (github.event_name == 'schedule' && !cancelled()) }}
    runs-on: ubuntu-latest
    environment: ${{ github.event_name != 'schedule' && 'us' || '' }}
    env:
      SYZYGY_REGION: us
      DATABASE_URL: ${{ secrets.DATABASE_URL_US }}
    steps: *steps

  ap:
    needs: us
    if: ${{ success() || (github.event_name == 'schedule' && !cancelled()) }}
    runs-on: ubuntu-latest
    environment: ${{ github.event_name != 'schedule' && 'ap' || '' }}
    env:
      SYZYGY_REGION: ap
      DATABASE_URL: ${{ secrets.DATABASE_URL_AP }}
    steps: *steps
