# GitHub Actions: rehearse a pull request's migrations on a copy of production, and put the table of times, locks and rows into the job's
# summary. Copy this to .github/workflows/rehearse.yml, and set your image and the two commands that create and delete the copy. The first
# must run CREATE SCHEMA syzygy_rehearsal in the copy, and print only its URL.
#
# The branch's code can read the copy, so keep the secrets for those commands in the environment "rehearsal", and give that reviewers.
# A private image needs the secrets REGISTRY_USER and REGISTRY_PASSWORD, of an account that can only pull.
name: rehearse

on:
  pull_request:
    paths: ["migrations/**", "syzygy.toml"]

permissions:
  contents: read

env:
  SYZYGY_IMAGE: registry.example.com/syzygy:0.9.0 # docker build -t ... . in Syzygy's repository
  COPY_NAME: rehearsal-${{ github.run_id }}-${{ github.run_attempt }}

jobs:
  rehearse:
    if: github.event.pull_request.head.repo.full_name == github.repository # a fork gets no secrets
    runs-on: ubuntu-latest
    environment: rehearsal
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Log in to the registry
        env:
          REGISTRY_USER: ${{ secrets.REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
        run: |
          if [ -n "$REGISTRY_PASSWORD" ]; then # a public image needs none, and a fork gets no secrets
            printenv REGISTRY_PASSWORD | docker login --username "$REGISTRY_USER" --password-stdin "${SYZYGY_IMAGE%%/*}"
          fi
      - name: Create the copy
        run: |
          url=$(./create-copy "$COPY_NAME")
          echo "::add-mask::${url//%/%25}"
          echo "SYZYGY_DATABASE=$url" >> "$GITHUB_ENV"
      - name: Rehearse
        run: >-
          docker run --rm --network host --user "$(id -u):$(id -g)" --volume "$PWD:/repository:ro" --workdir /repository --env SYZYGY_DATABASE
          "$SYZYGY_IMAGE" syzygy migrate --rehearse --output markdown >> "$GITHUB_STEP_SUMMARY"
      - name: Delete the copy
        if: always()
        run: ./delete-copy "$COPY_NAME"
