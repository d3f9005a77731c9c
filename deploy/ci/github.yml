# GitHub Actions: lint and check the migrations of a pull request. Copy it to .github/workflows/migrations.yml, and name your image and
# your directory (twice: a path filter takes no variables). Nothing runs where no migration changed; so do not make it a required check.
name: migrations

on:
  pull_request:
    paths: ["migrations/**", "syzygy.toml"]

permissions:
  contents: read

env:
  SYZYGY_IMAGE: registry.example.com/syzygy:0.2.0 # docker build -t ... . in Syzygy's repository
  MIGRATIONS: migrations

jobs:
  migrations:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # --since and --base need the full history to find the merge base
      - name: What these migrations break, block, rewrite or lose
        run: >-
          docker run --rm --user "$(id -u):$(id -g)" --volume "$PWD:/repository:ro" --workdir /repository "$SYZYGY_IMAGE"
          syzygy lint "$MIGRATIONS" --since "origin/$GITHUB_BASE_REF" --output github
      - name: Whether this branch can ship in one pre-deploy, deploy, post-deploy
        if: ${{ !cancelled() }}
        run: >-
          docker run --rm --user "$(id -u):$(id -g)" --volume "$PWD:/repository:ro" --workdir /repository "$SYZYGY_IMAGE"
          syzygy check "$MIGRATIONS" --base "origin/$GITHUB_BASE_REF" --output github
