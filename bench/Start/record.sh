#!/usr/bin/env bash
# Records a profile for the compiler, with one server, a cluster of three, a leaf and two regions. Uses the ports 24611 to 24653 of 127.0.0.1.
#
#   bench/Start/record.sh                      the generic methods of a start, into Silo/Start.mibc
#   COUNTS=FILE bench/Start/record.sh          the busy methods with their counts and classes, into that file
#   bench/Start/record.sh SERVER LOAD HOOK     builds nothing: with a bayou that was published without a profile, bayou-load and Bayou.Start.dll
set -euo pipefail
WORK=$(mktemp -d)
ROOT=$(cd "$(dirname "$0")/../.." && pwd)
PROFILE=$(realpath -m "${COUNTS:-$ROOT/Silo/Start.mibc}")
SERVER=$(realpath -m "${1:-$WORK/program/bayou}")
LOAD=$(realpath -m "${2:-$ROOT/bench/Load/bin/Release/net11.0/bayou-load}")
HOOK=$(realpath -m "${3:-$ROOT/bench/Start/bin/Release/net11.0/Bayou.Start.dll}")
readonly WORK ROOT PROFILE SERVER LOAD HOOK
pids=() starts=0 recording=("START_RECORDS=$WORK" "DOTNET_STARTUP_HOOKS=$HOOK")
trap 'kill -9 "${pids[@]}" 2>/dev/null || true; rm -rf "$WORK"' EXIT

# Each method counts from its first call to the server's end. Left alone, it would stop after the first scenario that uses it.
[[ -z ${COUNTS:-} ]] ||
  recording+=(DOTNET_ReadyToRun=0 DOTNET_TieredPGO=1 DOTNET_TieredPGO_InstrumentOnlyHotCode=0 DOTNET_TC_CallCounting=0 DOTNET_WritePGOData=1)

# start <number> [settings]
start() {
  printf 'server_name: s%s\nlisten: 127.0.0.1:2461%s\nhttp: 127.0.0.1:2462%s\nlog_file: "%s"\n%s\n' "$1" "$1" "$1" "$WORK/$1.log" "${2:-}" >"$WORK/$1.conf"
  env "${recording[@]}" "DOTNET_PGODataPath=$WORK/$starts.counts" "$SERVER" -c "$WORK/$1.conf" &
  pids[$1]=$! starts=$((starts + 1))
}

store() { start "$1" "jetstream { store_dir: \"$WORK/data/$1\" }, mqtt { listen: 127.0.0.1:2464$1 }, ${2:-}"; }

join() { store "$1" "cluster { name: c, listen: 127.0.0.1:2463$1, routes: [$(printf 'nats://127.0.0.1:2463%s,' 1 2 3)] }"; }

region() {
  printf 'gateway { name: r%s, listen: 127.0.0.1:2463%s, gateways: [%s] }' "$1" "$1" "$(printf '{ name: r%s, url: "nats://127.0.0.1:2463%s" },' 1 1 2 2)"
}

await() { curl -fs -o /dev/null --retry 120 --retry-delay 1 --retry-all-errors "http://127.0.0.1:2462$1/healthz"; }

# connected <number> <page>
connected() {
  for _ in {1..600}; do [[ $(curl -fs "http://127.0.0.1:2462$1/$2") == *'"rtt"'* ]] && return || sleep 0.1; done
  return 1
}

# A server writes its records when it ends.
stop() {
  local server
  for server; do
    kill "${pids[$server]}"
    wait "${pids[$server]}"
    unset "pids[$server]"
  done
}

# load <scenario> <messages> <options...>
load() {
  # shellcheck disable=SC2086
  "$LOAD" $1 -n "$2" "${@:3}" --repeat 1 --quiet >/dev/null
}

# between <number> <number>: publishers at the first, subscribers at the second.
between() {
  load pubsub 100000 --server "nats://127.0.0.1:2461$1,nats://127.0.0.1:2461$2"
  load request 1000 --server "nats://127.0.0.1:2461$1,nats://127.0.0.1:2461$2"
}

# use <number> <replicas>
use() {
  local server=(--server "nats://127.0.0.1:2461$1") scenario
  "$LOAD" first-requests "${server[@]}" --cluster-id test-cluster >/dev/null
  between "$1" "$1"
  for scenario in fanout stan-pub stan-consume stan-group stan-replay; do load "$scenario" 5000 "${server[@]}"; done
  load 'stan-pub --sync' 500 "${server[@]}"
  for scenario in js-pub 'js-pub -s 1024' js-consume 'js-consume --pull' js-replay kv-put; do load "$scenario" 5000 "${server[@]}" --replicas "$2"; done
  for scenario in 'js-pub --sync -p 10' kv-get; do load "$scenario" 2000 "${server[@]}" --replicas "$2"; done
  load kv-watch 500 "${server[@]}" --replicas "$2"
  for scenario in mqtt-pubsub mqtt-acked mqtt-shared; do load "$scenario" 3000 --server "nats://127.0.0.1:2464$1"; done
  "$LOAD" order "${server[@]}" -n 10000 --rounds 1 --hold 0 >/dev/null
  "$SERVER" pub --server "nats://127.0.0.1:2461$1" --channel orders "one coffee" >/dev/null
}

if (($# == 0)); then
  dotnet build -c Release "$ROOT/bench/Start" -v quiet
  dotnet build -c Release "$ROOT/bench/Load" -v quiet
  # Without inlining across assemblies, as test.sh publishes it. The profile then has all that any form of the program lacks.
  dotnet publish "$ROOT/Silo" -c Release --use-current-runtime --self-contained false -p:PublishReadyToRun=true -p:StartProfile= \
    -p:PublishReadyToRunCrossgen2ExtraArgs= -o "$WORK/program" -v quiet
fi

cd "$WORK"
store 1
await 1
use 1 1

# The compiler inlines what is frequent, and a server passes on many messages in the time that it takes to store one.
load fanout 100000 --server nats://127.0.0.1:24611
load mqtt-pubsub 200000 --server nats://127.0.0.1:24641
stop 1
store 1
await 1
stop 1
rm -r data
for server in 1 2 3; do join "$server"; done
for server in 1 2 3; do await "$server"; done
for server in 1 2; do use "$server" 3; done
between 1 2

# A server that has lost its data copies them from the others.
stop 3
rm -r data/3
join 3
await 3
stop 3 2 1

start 1 "$(region 1), leafnodes { listen: 127.0.0.1:24651 }"
start 2 "$(region 2)"
start 3 'leafnodes { remotes: [{ url: "nats-leaf://127.0.0.1:24651" }] }'
for server in 1 2; do connected "$server" gatewayz; done
connected 3 leafz
between 1 2
between 3 1
stop 3 2 1
env "${recording[@]:0:2}" "START_PROFILE=$PROFILE" "$SERVER" --version >/dev/null
