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
    runs-on: ubuntu-24.04
    container:
      image: debian:12
      # The tests mount a small disk, leave orphaned processes to be reaped, and run many PostgreSQL servers, which use shared memory.
      options: --privileged --init --shm-size 1g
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
          fetch-depth: 0 # some tests run the clients of earlier releases
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          generate-run-shell: false
      - name: Restore the compiler cache and the test tools that the pull request workflow saved
        uses: actions/cache/restore@v4
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/syzygy
          key: debian-12-${{ github.sha }}
          restore-keys: debian-12-
      - name: Run the check
        run: |
          git config --global --add safe.directory "$PWD"
          ./dev check "$JOB"
