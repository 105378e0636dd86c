# Every change gets both stages, each on a machine of its own.
name: tests
on:
  push:
    branches: [ main ]
  pull_request:
permissions:
  contents: read
jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        stage: [ all, extended ]
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
        with: { fetch-depth: 0 } # The upgrade test builds the last release.
      - uses: actions/setup-dotnet@v4
        with: { global-json-file: global.json }
      # As root, which installs the programs that the tests need.
      - run: sudo --preserve-env env "PATH=$PATH" ./test.sh ${{ matrix.stage }}
