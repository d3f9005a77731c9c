# Runs every check of ./dev check with fresh seeds, and on arm64 what a release runs there.
name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  checks:
    uses: ./.github/workflows/checks.yml

  arm64:
    uses: ./.github/workflows/checks.yml
    with:
      checks: test tools charts dashboard package
      machine: ubuntu-24.04-arm
