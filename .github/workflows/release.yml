# A tag such as v1.2.3 (./dev version 1.2.3 first) builds the packages on both kinds of machine, tries each in an empty system, signs what was
# built with where it came from, and publishes it. `gh attestation verify FILE --repo OWNER/NAME` tells a user that a file is from here, and
# with `oci://ghcr.io/OWNER/NAME:1.2.3` for FILE that an image is.
#
# The programs are compiled once for each architecture, on Debian 13. The tarball, the wheel, the Debian packages and the images all hold that build.
# The npm package and the pure wheel hold one WebAssembly build, which is compared with the native program on Linux, macOS and Windows.
#
# Nothing is published before everything is built, and the release is a draft until all the rest is out. When a job fails, "Re-run failed jobs"
# goes on from there.
#
# Before the first tag, make this workflow the trusted publisher of two projects on Python's index: syzygy-cli in the environment
# `syzygy-cli`, and syzygy-client in `syzygy-client`. The index allows only one pending publisher for each workflow and environment.
# Also make it the trusted publisher of syzygy-cli on npm, in the environment `npm`.
name: release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

env:
  SYZYGY_TEST_RERUN: "0" # a test that fails once stops the release
  DEBFULLNAME: ${{ vars.MAINTAINER_NAME || github.repository_owner }}
  DEBEMAIL: ${{ vars.MAINTAINER_MAIL || format('{0}@users.noreply.github.com', github.repository_owner) }}

jobs:
  packages:
    strategy:
      fail-fast: false # what the other machine has built is kept for the next attempt
      matrix:
        machine: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.machine }}
    container:
      image: debian:13
      # The tests mount a small disk, leave orphaned processes to be reaped, and keep their servers in /dev/shm if it is large and executable.
      options: --privileged --init --tmpfs /dev/shm:exec,size=8g
    timeout-minutes: 120
    steps:
      - name: What a checkout needs
        run: apt-get update -qq && apt-get install -y -qq --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # for the comparison with the last release
      - name: The tag is the version, and the changelog knows it
        run: |
          git config --global --add safe.directory "$PWD"
          [ "v$(./dev version)" = "$GITHUB_REF_NAME" ] || { echo "this tree is v$(./dev version)"; exit 1; }
          grep -qx "## $(./dev version)" CHANGELOG.md || { echo "CHANGELOG.md has no heading '## $(./dev version)'"; exit 1; }
      - name: Every test
        run: ./dev test --all
      - name: Build the packages and images, and try each in an empty system
        run: ./dev check package
      - name: Archive the contents of the images, because an artifact loses file modes
        run: tar -cf programs.tar -C dist image && rm -r dist/image
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.machine }}
          path: dist/
          if-no-files-found: error
          overwrite: true
      - uses: actions/upload-artifact@v4
        with:
          name: programs-${{ matrix.machine }}
          path: programs.tar
          if-no-files-found: error
          overwrite: true

  wasm:
    runs-on: ubuntu-24.04
    container:
      image: debian:13
      options: --privileged --init --tmpfs /dev/shm:exec,size=8g
    timeout-minutes: 180
    steps:
      - name: Install what checkout and micromamba need
        run: apt-get update -qq && apt-get install -y -qq --no-install-recommends bzip2 ca-certificates git
      - uses: actions/checkout@v4
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          generate-run-shell: false
      - name: Build the npm package and the pure wheel, and compare them with the native program
        run: |
          git config --global --add safe.directory "$PWD"
          ./dev check wasm
      - uses: actions/upload-artifact@v4
        with:
          name: wasm
          path: dist/
          if-no-files-found: error
          overwrite: true
      - uses: actions/upload-artifact@v4
        with:
          name: native-results
          path: build/wasm/native-results.json
          if-no-files-found: error
          overwrite: true

  laptops:
    needs: wasm
    strategy:
      fail-fast: false
      matrix:
        machine: [macos-15, windows-2025]
        versions: [{node: 20, python: "3.11"}, {node: 24, python: "3.13"}]
        include:
          - {machine: macos-15, versions: {node: 22, python: "3.13", wheel: /usr/bin/python3}}  # Apple's own
    runs-on: ${{ matrix.machine }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: ${{ matrix.versions.node }}
      - uses: actions/setup-python@v5
        with:
          python-version: ${{ matrix.versions.python }}
      - uses: actions/download-artifact@v4
        with:
          name: wasm
          path: dist
      - uses: actions/download-artifact@v4
        with:
          name: native-results
      - name: Both packages print and write what the native program did on Linux, and PowerShell passes flags on
        env:
          SYZYGY_WHEEL_PYTHON: ${{ matrix.versions.wheel }}
        run: python -m tests.wasm.laptop native-results.json

  checks:
    uses: ./.github/workflows/checks.yml

  images:
    needs: packages
    strategy:
      fail-fast: false
      matrix:
        include:
          - {machine: ubuntu-24.04, architecture: amd64}
          - {machine: ubuntu-24.04-arm, architecture: arm64}
    runs-on: ${{ matrix.machine }}
    timeout-minutes: 30
    env:
      ARCHITECTURE: ${{ matrix.architecture }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          name: programs-${{ matrix.machine }}
          path: ${{ runner.temp }}
      - name: Build both images from the programs of the packages
        run: |
          tar -xf "$RUNNER_TEMP/programs.tar" -C "$RUNNER_TEMP"
          arguments=(--build-arg SOURCE_DATE_EPOCH="$(git log -1 --format=%ct)" --build-context programs="$RUNNER_TEMP/image")
          docker build "${arguments[@]}" --tag "both:$ARCHITECTURE" .
          docker build "${arguments[@]}" --tag "client:$ARCHITECTURE" --target client .
          docker run --rm "both:$ARCHITECTURE" syzygyd --version
          docker run --rm "client:$ARCHITECTURE" --version
          docker save --output "$ARCHITECTURE.tar" "both:$ARCHITECTURE" "client:$ARCHITECTURE"
      - uses: actions/upload-artifact@v4
        with:
          name: images-${{ matrix.architecture }}
          path: ${{ matrix.architecture }}.tar
          if-no-files-found: error
          overwrite: true

  publish:
    needs: [packages, laptops, checks, images]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    environment: release
    permissions:
      contents: write # the release
      id-token: write # signs without a stored secret
      attestations: write
      packages: write # the image
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          pattern: ubuntu-*
          path: built
      - uses: actions/download-artifact@v4
        with:
          name: wasm
          path: built/wasm
      - uses: actions/download-artifact@v4
        with:
          pattern: images-*
          path: images
          merge-multiple: true
      - name: One folder, one list of checksums
        run: |
          mkdir -p dist wheels/syzygy-cli
          find built -type f ! -name SHA256SUMS -exec mv -t dist {} +
          (cd dist && sha256sum -- * >SHA256SUMS)
          cp dist/*.whl wheels/syzygy-cli/
      - name: The Python client
        run: python3 client/python/for_release.py "$RUNNER_TEMP/client" && pipx run build --outdir wheels/syzygy-client "$RUNNER_TEMP/client"
      - uses: actions/upload-artifact@v4
        with:
          name: wheels
          path: wheels/
          if-no-files-found: error
          overwrite: true
      - uses: actions/attest-build-provenance@v2
        with:
          subject-path: dist/*
      - name: A draft of the release, with what the changelog says of it
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          # A paragraph a line: in a release's notes each end of a line is shown as one.
          awk -v heading="## $(./dev version)" '
            /^## / {on = $0 == heading; next}
            !on {next}
            !before || /^ *- / || /^#/ || /^$/ {printf "\n%s", $0; before = length; next}
            {sub(/^ +/, ""); printf " %s", $0}' CHANGELOG.md |
            sed -E "s#\]\(([a-z]+/)#](https://github.com/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/\1#g" >notes.md
          [ -s notes.md ]
          # What was done before a step failed is left as it is when the job is run again.
          gh release view "$GITHUB_REF_NAME" >/dev/null 2>&1 ||
            gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "Syzygy $(./dev version)" --notes-file notes.md
          gh release upload "$GITHUB_REF_NAME" --clobber dist/*
      - name: Push the images
        id: pushed
        env:
          TOKEN: ${{ github.token }}
        run: |
          image="ghcr.io/${GITHUB_REPOSITORY,,}" version=$(./dev version)
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          for archive in images/*.tar; do docker load --input "$archive"; done
          push() {
            for architecture in amd64 arm64; do
              docker tag "$1:$architecture" "$2-$architecture"
              docker push "$2-$architecture"
            done
            docker buildx imagetools create --tag "$2" "$2-amd64" "$2-arm64"
            digest=$(docker buildx imagetools inspect --format '{{json .Manifest}}' "$2" | jq -r .digest)
            echo "$1=$digest" >>"$GITHUB_OUTPUT"
          }
          push both "$image:$version"
          push client "$image-client:$version"
          echo "image=$image" >>"$GITHUB_OUTPUT"
      - uses: actions/attest-build-provenance@v2
        with:
          subject-name: ${{ steps.pushed.outputs.image }}
          subject-digest: ${{ steps.pushed.outputs.both }}
      - uses: actions/attest-build-provenance@v2
        with:
          subject-name: ${{ steps.pushed.outputs.image }}-client
          subject-digest: ${{ steps.pushed.outputs.client }}

  python:
    needs: publish
    strategy:
      max-parallel: 1 # the second depends on the first
      matrix:
        project: [syzygy-cli, syzygy-client]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: ${{ matrix.project }}
    permissions:
      id-token: write # publishes without a stored secret
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: wheels
          path: wheels
      - uses: pypa/gh-action-pypi-publish@release/v1
        with:
          packages-dir: wheels/${{ matrix.project }}/
          skip-existing: true

  npm:
    needs: publish
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: npm
    permissions:
      id-token: write # publishes without a stored secret
    steps:
      - uses: actions/setup-node@v4
        with:
          node-version: 24 # its npm is the first with trusted publishing
      - uses: actions/download-artifact@v4
        with:
          name: wasm
      - name: Publish the package, unless an earlier attempt has
        run: |
          version=${GITHUB_REF_NAME#v}
          [ -n "$(npm view "syzygy-cli@$version" version 2>/dev/null)" ] || npm publish "./syzygy-cli-$version.tgz"

  announce:
    needs: [python, npm]
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    permissions:
      contents: write # the release
    steps:
      - name: All of it is out
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release edit "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft=false
