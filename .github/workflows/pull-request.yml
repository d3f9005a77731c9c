# For every pull request: .ci/run on Debian 12, and the test suite, the sanitizers and a sample of the corpus on Debian 13.
# It also runs on main, because a pull request can restore only its own caches and those of its base.
name: pull request

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    runs-on: ubuntu-24.04
    container:
      image: debian:12
      # The tests mount a small disk, leave orphaned processes to be reaped, and keep their servers in /dev/shm if it is large and executable.
      options: --privileged --init --tmpfs /dev/shm:exec,size=8g
    timeout-minutes: 90
    steps:
      - name: Install what checkout and cache need
        run: apt-get update -qq && apt-get install -y -qq --no-install-recommends ca-certificates git zstd
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
          fetch-depth: 0 # for the comparison with the last release
      - name: Restore the compiler cache and the test tools
        id: cache
        uses: actions/cache/restore@v4
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/syzygy
          key: debian-12-${{ runner.arch }}-test-${{ github.sha }}
          restore-keys: debian-12-${{ runner.arch }}-test-
      - name: Run the tests and checks
        run: |
          git config --global --add safe.directory "$PWD"
          .ci/run
      - name: Check whether the pull request affects Kubernetes
        id: kubernetes
        if: github.event_name == 'pull_request'
        run: git diff --quiet HEAD^ HEAD -- deploy docs/kubernetes.md tests/e2e/kubernetes || echo changed=true >>"$GITHUB_OUTPUT"
      - uses: mamba-org/setup-micromamba@v2
        if: steps.kubernetes.outputs.changed
        with:
          init-shell: none
          generate-run-shell: false
      - name: Test the charts under a real kubelet, and on an API server alone
        if: steps.kubernetes.outputs.changed
        run: ./dev check kubernetes kubernetes-api
      - name: Save the caches, even after a failure
        if: ${{ !cancelled() && steps.cache.outputs.cache-hit != 'true' }}
        uses: actions/cache/save@v4
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/syzygy
          key: ${{ steps.cache.outputs.cache-primary-key }}

  debian-13:
    uses: ./.github/workflows/checks.yml
    with:
      checks: test asan tsan
      seed: "1"
      save-cache: true

  corpus:
    uses: ./.github/workflows/checks.yml
    with:
      checks: corpus-sample
      seed: ${{ format('{0}', github.event.number || github.run_number) }} # a pull request keeps its sample
      save-cache: true
