# GitHub Actions: check the migrations of a pull request. Copy this to .github/workflows/migrations.yml, and set your image and the paths
# of your migrations. It does not run if no migration changed, so do not make it a required check.
# A private image needs the secrets REGISTRY_USER and REGISTRY_PASSWORD, of an account that can only pull.
# The image is passed to the second job as an artifact, which everyone who can read the repository can download for a day.
# The job `replay` runs the branch's SQL, so give it no secret. Its PostgreSQL image needs production's major version and extensions.
name: migrations

on:
  pull_request:
    paths: ["migrations/**", "syzygy.toml"]

permissions:
  contents: read
  pull-requests: write # for the comment

env:
  SYZYGY_IMAGE: registry.example.com/syzygy:0.9.0 # docker build -t ... . in Syzygy's repository

jobs:
  migrations:
    runs-on: ubuntu-latest
    timeout-minutes: 10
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
      - name: Check that the branch can ship in one release
        run: >-
          docker run --rm --user "$(id -u):$(id -g)" --volume "$PWD:/repository:ro" --workdir /repository --env GITHUB_BASE_REF
          "$SYZYGY_IMAGE" syzygy check --strict --output github
      - name: Save the image for the job without secrets
        run: docker save --output "$RUNNER_TEMP/syzygy.tar" "$SYZYGY_IMAGE"
      - uses: actions/upload-artifact@v4
        with:
          name: syzygy-image
          path: ${{ runner.temp }}/syzygy.tar
          retention-days: 1
          overwrite: true
      - name: Comment on the pull request
        if: ${{ !cancelled() && !github.event.pull_request.head.repo.fork }} # a fork's token cannot write
        env:
          GH_TOKEN: ${{ github.token }}
          NUMBER: ${{ github.event.number }}
          MARK: "<!-- syzygy check: ${{ github.workflow }} -->" # all workflows comment as the same user
        run: |
          docker run --rm --user "$(id -u):$(id -g)" --volume "$PWD:/repository:ro" --workdir /repository --env GITHUB_BASE_REF \
            "$SYZYGY_IMAGE" syzygy check --strict --output markdown > "$RUNNER_TEMP/comment.md" || test -s "$RUNNER_TEMP/comment.md"
          printf '\n%s' "$MARK" >> "$RUNNER_TEMP/comment.md"
          issues=repos/$GITHUB_REPOSITORY/issues
          own=$(gh api --paginate "$issues/$NUMBER/comments" \
            --jq '.[] | select(.user.login == "github-actions[bot]" and (.body | endswith(env.MARK))) | .id')
          if [ -n "$own" ]; then
            gh api --silent --method PATCH "$issues/comments/${own%%[!0-9]*}" --field "body=@$RUNNER_TEMP/comment.md"
          else
            gh api --silent --method POST "$issues/$NUMBER/comments" --field "body=@$RUNNER_TEMP/comment.md"
          fi

  replay:
    needs: migrations
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      contents: read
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
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          name: syzygy-image
          path: ${{ runner.temp }}
      - name: Load the image
        run: docker load --input "$RUNNER_TEMP/syzygy.tar"
      - name: Run the branch's steps on an empty server
        run: >-
          docker run --rm --network host --user "$(id -u):$(id -g)" --volume "$PWD:/repository:ro" --workdir /repository --env GITHUB_BASE_REF
          "$SYZYGY_IMAGE" syzygy check --scratch postgresql://postgres@127.0.0.1:5432/postgres --output github
