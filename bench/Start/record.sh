#!/usr/bin/env bash
# Records Silo/Start.mibc with one server, and then with a cluster of three. Uses the ports 24611 to 24643 of 127.0.0.1.
#
#   bench/Start/record.sh                      builds what it needs
#   bench/Start/record.sh SERVER LOAD HOOK     with a bayou that was published without a profile, bayou-load and Bayou.Start.dll
set -euo pipefail
WORK=$(mktemp -d)
ROOT=$(cd "$(dirname "$0")/../.." && pwd)
readonly WORK ROOT
readonly SERVER=${1:-$WORK/program/bayou}
readonly LOAD=${2:-$ROOT/bench/Load/bin/Release/net10.0/bayou-load}
readonly HOOK=${3:-$ROOT/bench/Start/bin/Release/net10.0/Bayou.Start.dll}
pids=()
trap 'kill -9 "${pids[@]}" 2>/dev/null || true; rm -rf "$WORK"' EXIT

# start <number> [block of the cluster]
start() {
  printf 'server_name: s%s\nlisten: 127.0.0.1:2461%s\nhttp: 127.0.0.1:2462%s\njetstream { store_dir: "%s" }\nlog_file: "%s"\n%s\n' \
    "$1" "$1" "$1" "$WORK/data/$1" "$WORK/$1.log" "mqtt { listen: 127.0.0.1:2464$1 }, ${2:-}" >"$WORK/$1.conf"
  START_PROFILE=$WORK/Start.mibc DOTNET_STARTUP_HOOKS=$HOOK "$SERVER" -c "$WORK/$1.conf" &
  pids[$1]=$!
}

join() { start "$1" "cluster { name: c, listen: 127.0.0.1:2463$1, routes: [$(printf 'nats://127.0.0.1:2463%s,' 1 2 3)] }"; }

await() { curl -fs -o /dev/null --retry 60 --retry-delay 1 --retry-all-errors "http://127.0.0.1:2462$1/healthz"; }

# A server adds to the profile when it ends, so only one ends at a time.
stop() {
  kill "${pids[$1]}"
  wait "${pids[$1]}"
  unset "pids[$1]"
}

# use <number> <replicas>
use() {
  local server=(--server "nats://127.0.0.1:2461$1") scenario
  "$LOAD" first-requests "${server[@]}" --cluster-id test-cluster >/dev/null
  for scenario in pubsub request stan-pub stan-consume stan-group stan-replay; do
    "$LOAD" "$scenario" "${server[@]}" -n 2000 --repeat 1 --quiet >/dev/null
  done
  for scenario in js-pub 'js-pub -s 1024' 'js-pub --sync -p 10' js-consume 'js-consume --pull' js-replay kv-put kv-get; do
    # shellcheck disable=SC2086
    "$LOAD" $scenario "${server[@]}" -n 5000 --replicas "$2" --repeat 1 --quiet >/dev/null
  done
  for scenario in mqtt-pubsub mqtt-acked mqtt-shared; do
    "$LOAD" "$scenario" --server "nats://127.0.0.1:2464$1" -n 2000 --repeat 1 --quiet >/dev/null
  done
  "$LOAD" order "${server[@]}" -n 20000 --rounds 1 --hold 0 >/dev/null
  "$SERVER" pub --server "nats://127.0.0.1:2461$1" --channel orders "one coffee" >/dev/null
}

if (($# == 0)); then
  dotnet build -c Release "$ROOT/bench/Start" -v quiet
  dotnet build -c Release "$ROOT/bench/Load" -v quiet
  dotnet publish "$ROOT/Silo" -c Release --use-current-runtime --self-contained false -p:PublishReadyToRun=true -p:StartProfile= -o "$WORK/program" -v quiet
fi

cd "$WORK"
start 1
await 1
use 1 1
stop 1
start 1
await 1
stop 1
rm -r data
for server in 1 2 3; do join "$server"; done
for server in 1 2 3; do await "$server"; done
for server in 1 2; do use "$server" 3; done

# A server that has lost its data copies them from the others.
stop 3
rm -r data/3
join 3
await 3
for server in 3 2 1; do stop "$server"; done
cp Start.mibc "$ROOT/Silo/Start.mibc"
