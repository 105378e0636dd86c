#!/usr/bin/env bash
# Builds what a release page needs into artifacts/release: an archive for each system, the packages, the chart, the image, a list of
# the libraries in it (SBOM), checksums, and notes from the changelog. Publishes nothing.
#
#   build/release.sh                         all of it; needs curl, zip, helm, and Docker with buildx
#   build/release.sh linux-x64 packages      only these parts: profile, a system, packages, chart, image, sbom
#
# The part `profile` records Silo/Start.mibc anew, which the other parts take as it is. On Linux for x64, the part `linux-x64` records its counts.
set -euo pipefail
cd "$(dirname "$0")/.."
export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1

readonly OUT="$PWD/artifacts/release"
readonly PARTS=(profile linux-x64 linux-arm64 osx-arm64 win-x64 packages chart image sbom)
readonly SBOM_TOOL=CycloneDX@6.3.1
VERSION=$(dotnet msbuild Silo/Silo.csproj -getProperty:Version)
WORK=$(mktemp -d)
readonly VERSION WORK
trap 'rm -rf "$WORK"' EXIT

fail() { printf '%s\n' "$*" >&2 && exit 1; }

# check <part>: finds what is missing before the builds, which take minutes each.
check() {
  [[ " ${PARTS[*]} " == *" $1 "* ]] || fail "There is no part $1. Allowed: ${PARTS[*]}"
  case $1 in
    profile | linux-x64) command -v curl >/dev/null || fail "Recording a profile needs curl." ;;
    win-*) command -v zip >/dev/null || fail "$1 needs zip." ;;
    chart) command -v helm >/dev/null || fail "The chart needs helm." ;;
    image) docker buildx inspect >/dev/null 2>&1 || fail "The image needs a running Docker with buildx." ;;
  esac
}

# try <program>: no test runs the single file, which differs from what the tests start. Uses the ports 24611 and 24621 of 127.0.0.1.
try() {
  "$1" -js -sd "$WORK/trial" -a 127.0.0.1 -p 24611 -m 24621 -l "$WORK/trial.log" &
  local server=$! status=0
  curl -fs -o /dev/null --retry 30 --retry-delay 1 --retry-all-errors http://127.0.0.1:24621/healthz &&
    bench/Load/bin/Release/net11.0/bayou-load js-consume --server nats://127.0.0.1:24611 -n 20000 --repeat 1 --quiet >/dev/null || status=$?
  kill "$server" && wait "$server" && ((status == 0)) || fail "$1 does not store and deliver messages."
}

# archive <system>
archive() {
  local name="bayou-$VERSION-$1" counts=
  # Counts fit only the code that they were taken from, so none are kept, and another system gets none.
  if [[ $1 == linux-x64 && $(uname -sm) == 'Linux x86_64' ]]; then
    counts=$WORK/Counts.mibc
    COUNTS=$counts bench/Start/record.sh
  elif [[ $1 == linux-x64 ]]; then
    printf 'linux-x64 gets no counts and no trial on this machine, and will be slower after each start. Build it on Linux for x64.\n' >&2
  fi
  dotnet publish Silo -p:PublishProfile="$1" -p:CountsProfile="$counts" -p:RunAnalyzers=false -o "$WORK/$name" -v quiet
  [[ -z $counts ]] || try "$WORK/$name/bayou"
  cp -r LICENSE README.md CHANGELOG.md SECURITY.md CONTRIBUTING.md docs deploy "$WORK/$name"
  case $1 in
    win-*) (cd "$WORK" && zip -qr "$OUT/$name.zip" "$name") ;;
    *) tar -C "$WORK" -czf "$OUT/$name.tar.gz" "$name" ;;
  esac
}

build() {
  case $1 in
    profile) bench/Start/record.sh ;;
    packages) dotnet pack -c Release -p:RunAnalyzers=false -o "$OUT" -v quiet ;;
    chart) helm package deploy/helm/bayou --version "$VERSION" --app-version "$VERSION" --destination "$OUT" ;;
    image) docker buildx build --platform linux/amd64,linux/arm64 --tag "bayou:$VERSION" --output "type=oci,dest=$OUT/bayou-$VERSION-image.tar" . ;;
    sbom) dotnet tool exec "$SBOM_TOOL" --yes -- Silo/Silo.csproj --exclude-dev --set-name Bayou --set-version "$VERSION" \
      --output-format Json --output "$OUT" --filename "bayou-$VERSION.cdx.json" >"$WORK/sbom.log" || fail "$(<"$WORK/sbom.log")" ;;
    *) archive "$1" ;;
  esac
}

(($#)) || set -- "${PARTS[@]}"
for part; do check "$part"; done
[[ $* == profile ]] || rm -rf "$OUT"
mkdir -p "$OUT"
for part; do
  printf '== %s\n' "$part"
  build "$part"
done
[[ $* != profile ]] || exit 0
(cd "$OUT" && sha256sum -- *) >"$WORK/SHA256SUMS"
mv "$WORK/SHA256SUMS" "$OUT"
awk '/^## / { sections++; next } sections == 1' CHANGELOG.md >"$OUT/NOTES.md"
newest=$(grep -m 1 '^## ' CHANGELOG.md)
[[ $newest == "## $VERSION"* ]] || printf 'The notes are those of "%s" in CHANGELOG.md, and the version is %s.\n' "$newest" "$VERSION" >&2
ls -lh "$OUT"
