# The long tests, each part on a machine of its own, with seeds that no earlier run had. The log names the seed that repeats a failure.
name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  workflow_call:
permissions:
  contents: read
jobs:
  long:
    strategy:
      fail-fast: false
      matrix:
        part:
          - unit
          - simulation
          - mutants
          - hand-overs
          - worlds
          - fleet
          - real-worlds
          - protocols
          - clients
          - packages
          - process
          - stores
          - migration
          - portable
          - cluster
          - operations
          - regions
          - upgrade
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with: { fetch-depth: 0 } # The upgrade tests build the released commits.
      - uses: actions/setup-dotnet@v4
        with: { global-json-file: global.json }
      - uses: actions/setup-node@v4
        with: { node-version-file: tests/Conformance/Clients/package.json }
      # As root, which installs the programs that the tests need and can cut networks and disks.
      - run: sudo --preserve-env env "PATH=$PATH" ./test.sh long ${{ matrix.part }}
