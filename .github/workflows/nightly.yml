name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  parts:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      # CI runs only the tour and the rehearsal on the quick build, so 'plain' runs the rest.
      - id: list
        run: |
          part() { echo "$1"; }
          # shellcheck source=/dev/null
          echo "names=$({ echo plain; . Tests/long-parts.sh; } | jq -Rcn '[inputs]')" >> "$GITHUB_OUTPUT"

  long:
    needs: parts
    runs-on: ubuntu-latest
    timeout-minutes: 330
    env:
      # Each part has a machine to itself, so it can draw more seeds and repeat its faults more often.
      QUARTET_LONG_FACTOR: 4
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
    container:
      image: swift:6.3-bookworm
      # Scenarios mount small disks and make network namespaces. --init reaps the nodes whose parent a scenario kills.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          # The parts 'upgrade' and 'systemd' build the last release from its commit.
          fetch-depth: 0
          persist-credentials: false
      - name: Let git read a checkout that another user owns
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # Each part installs its own tools. Debian 12 lacks oauth2-proxy, SeaweedFS and SQLite 3.46, so those come through micromamba.
      - run: apt-get update && apt-get install -y bzip2 curl
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: Tests/run ${{ matrix.part != 'plain' && format('--long {0}', matrix.part) || '' }}

  oldest-swift:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    # The oldest version that Package.swift and the README allow.
    container: swift:6.2-bookworm
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: apt-get update && apt-get install -y libsqlite3-dev libssl-dev zlib1g-dev
      - run: swift build

  newest-swift:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    # The README allows every newer version, so run its commands with the latest release.
    container:
      image: swift:latest
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: Tests/run
      - run: cluster/rehearse
      - run: apt-get install -y dpkg-dev && cluster/package --tarball --out dist
