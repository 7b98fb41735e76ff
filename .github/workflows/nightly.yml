name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  long:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        # These are the parts that 'Tests/run --help' lists. CI does not use the quick build, so 'plain' does.
        part:
          - plain
          - mistakes
          - seeds
          - members
          - specification
          - damage
          - power
          - clusters
          - machines
          - clients
          - alerts
          - rehearsal
          - repository
          - year
          - object-lock
          - upgrade
    container:
      image: swift:6.3-bookworm
      # Scenarios mount small disks and make network namespaces. --init reaps the nodes whose parent a scenario kills.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          # The part 'upgrade' builds the last release from its commit.
          fetch-depth: 0
          persist-credentials: false
      - name: Let git read a checkout that another user owns
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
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
