name: Release

on:
  push:
    tags: ["[0-9]+.[0-9]+.[0-9]+"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container: swift:6.3-bookworm
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Let git read a checkout that another user owns
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: apt-get update && apt-get install -y dpkg-dev
      - run: cluster/package --tarball --out dist
      - uses: actions/upload-artifact@v4
        with:
          name: dist
          path: dist

  check:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 10
    # This image has no Swift, like the machines that get the package.
    container: debian:bookworm-slim
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: dist
      - run: sha256sum --check SHA256SUMS
      - run: apt-get update && apt-get install -y jq ./quartet_*.deb
      - run: quartet version --json | jq -e .optimised
      - name: Check that the tag is the program's version
        if: github.ref_type == 'tag'
        run: test "$(quartet version --json | jq -r .version)" = "$GITHUB_REF_NAME"

  draft:
    needs: check
    if: github.ref_type == 'tag'
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: dist
      - name: Draft a release for a maintainer to publish
        run: gh release create "$GITHUB_REF_NAME" ./* --draft --verify-tag --notes "See CHANGELOG.md."
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
