# Runs checks of ./dev check as parallel jobs, for the nightly, pull request and release workflows. A failed job prints the command that replays it.
name: checks

on:
  workflow_call:
    inputs:
      checks:
        description: Names from ./dev check --list, separated by spaces. Empty means all.
        type: string
        default: ""
      seed:
        description: Empty means a fresh seed for each job.
        type: string
        default: ""
      machine:
        description: The runner.
        type: string
        default: ubuntu-24.04
      save-cache:
        description: Whether each job saves its compiler cache. The caches of all checks would exceed the repository's quota.
        type: boolean
        default: false

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      jobs: ${{ steps.list.outputs.jobs }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - id: list
        shell: bash
        env:
          CHECKS: ${{ inputs.checks }}
        run: |
          read -ra names <<<"$CHECKS"
          jobs=$(./dev check --list "${names[@]}" | jq -cnR '[inputs | split(" ")[0]]')
          echo "jobs=$jobs" >>"$GITHUB_OUTPUT"

  check:
    name: ${{ matrix.job }}
    needs: list
    strategy:
      fail-fast: false
      matrix:
        job: ${{ fromJSON(needs.list.outputs.jobs) }}
    runs-on: ${{ inputs.machine }}
    container:
      # The packages are built on Debian 13. Debian 12 has the oldest g++ that is supported.
      image: ${{ (matrix.job == 'gcc' || startsWith(matrix.job, 'no-skips')) && 'debian:12' || 'debian:13' }}
      # The tests mount a small disk, leave orphaned processes to be reaped, and keep their servers in /dev/shm if it is large and executable.
      options: --privileged --init --tmpfs /dev/shm:exec,size=8g
    timeout-minutes: 300
    env:
      JOB: ${{ matrix.job }}
      SYZYGY_SEED: ${{ inputs.seed }}
      SYZYGY_TEST_RERUN: "0"
    steps:
      - name: Install what checkout, the cache and micromamba need
        run: apt-get update -qq && apt-get install -y -qq --no-install-recommends bzip2 ca-certificates git zstd
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
          fetch-depth: 0 # some checks build the last release
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          generate-run-shell: false
      - name: Name the caches of this system
        run: . /etc/os-release && echo "SYSTEM=$ID-$VERSION_ID-$RUNNER_ARCH" >>"$GITHUB_ENV"
      - name: Restore the compiler cache and the test tools of this check, or else those of the test suite
        id: cache
        uses: actions/cache/restore@v4
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/syzygy
          key: ${{ env.SYSTEM }}-${{ matrix.job }}-${{ github.sha }}
          restore-keys: |
            ${{ env.SYSTEM }}-${{ matrix.job }}-
            ${{ env.SYSTEM }}-test-
      - name: Run the check
        run: |
          git config --global --add safe.directory "$PWD"
          ./dev check "$JOB"
      - name: Save the caches, even after a failure
        if: ${{ inputs.save-cache && !cancelled() && steps.cache.outputs.cache-hit != 'true' }}
        uses: actions/cache/save@v4
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/syzygy
          key: ${{ steps.cache.outputs.cache-primary-key }}
