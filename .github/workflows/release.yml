# A tag such as v1.2.3 makes a draft of a release page, and pushes the image. The packages go to nuget.org by hand.
name: release
on:
  push:
    tags: [ "v*" ]
permissions:
  contents: write
  packages: write
jobs:
  long:
    uses: ./.github/workflows/nightly.yml
  release:
    needs: long
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v4
        with: { fetch-depth: 0 }
      - uses: actions/setup-dotnet@v4
        with: { global-json-file: global.json }
      - uses: actions/setup-node@v4
        with: { node-version-file: tests/Conformance/Clients/package.json }
      - uses: docker/setup-buildx-action@v3
      - name: The tag is the version of the program and of the changelog
        run: |
          test "v$(dotnet msbuild Silo/Silo.csproj -getProperty:Version)" = "$GITHUB_REF_NAME"
          grep -m 1 '^## ' CHANGELOG.md | grep -F "## ${GITHUB_REF_NAME#v}"
      - run: ./test.sh
      - run: build/release.sh
      - name: Push the image
        run: |
          skopeo login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          skopeo copy --all "oci-archive:artifacts/release/bayou-${GITHUB_REF_NAME#v}-image.tar" "docker://ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}"
      - run: gh release create "$GITHUB_REF_NAME" --draft --notes-file artifacts/release/NOTES.md artifacts/release/*
