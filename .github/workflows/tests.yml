# Every change gets the stages `all` and `extended`, with one build.
name: tests
on:
  push:
    branches: [ main ]
  pull_request:
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with: { fetch-depth: 0 } # The upgrade test builds the last release.
      - uses: actions/setup-dotnet@v4
        with: { global-json-file: global.json }
      - uses: actions/setup-node@v4
        with: { node-version-file: tests/Conformance/Clients/package.json }
      - uses: actions/cache@v4
        with:
          path: artifacts/released
          key: released-${{ hashFiles('tests/Cluster/Upgrade/ReleasedServer.cs', 'global.json') }}
      # As root, which installs the programs that the tests need.
      - run: sudo --preserve-env env "PATH=$PATH" ./test.sh ci
