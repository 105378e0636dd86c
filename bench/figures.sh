#!/usr/bin/env bash
# Measures what docs/reference/performance.md shows of the load tool, on one program. Needs Linux and curl; uses the ports 25111 to 25253 of 127.0.0.1.
#
#   bench/figures.sh BAYOU LOAD [part...]   a published bayou and bayou-load; without a part, all of them
#
# NATS_SERVER, STAN_SERVER and MOSQUITTO name the peers if they are not on the path. The part postgres needs two empty databases, as connection
# strings in BAYOU_DATABASE and STAN_DATABASE. The second must have the tables of NATS Streaming.
set -euo pipefail
source "$(dirname "$0")/servers.sh"
BAYOU=$(realpath "$1") LOAD=$(realpath "$2")
readonly BAYOU LOAD NATS=${NATS_SERVER:-nats-server} STAN=${STAN_SERVER:-nats-streaming-server}
readonly STREAMS='jetstream { store_dir: data }' ALWAYS='jetstream { store_dir: data, sync_interval: always }'
readonly UNLIMITED='store_limits { max_msgs: 0, max_bytes: 0, max_channels: 0, max_subs: 0 }'
readonly CHANNELS="streaming { store: file, dir: data, $UNLIMITED }"
shift 2
(($# > 0)) || set -- disk streaming nats waiting neighbours mqtt postgres gateway order leaves size starts recovery backups

say() { printf '\n## %s\n' "$*"; }

# timed <name> <command...>
timed() {
  local begun=${EPOCHREALTIME/./}
  "${@:2}"
  echo "$1: $(((${EPOCHREALTIME/./} - begun) / 1000)) ms"
}

memory() { awk -v name="$1" '/^Vm(RSS|HWM)/ { printf "%s %s %d MiB\n", name, $1, $2 / 1024 }' "/proc/${pids[11]}/status"; }

# compare <server> <server> <options and scenarios...>
compare() { "$LOAD" compare --pid-a "${pids[$1]}" --pid-b "${pids[$2]}" --quiet -a "nats://$(address "$1")" -b "nats://$(address "$2")" "${@:3}"; }

# load <verb and options...>: at the first server.
load() { "$LOAD" "$@" --server "nats://$(address 11)" --pid "${pids[11]}"; }

# fresh <title> <settings> [program of side 2] [its settings]
fresh() {
  stop
  say "$1"
  start 11 "$BAYOU" "$2"
  (($# < 3)) || start 21 "$3" "${4:-$2}"
  await
}

table() { "$LOAD" table --bayou "$BAYOU" --peer "$NATS" "$@" 2>/dev/null; }

disk() { "$LOAD" disk "$WORK"; }

find_leader() { for leader in 21 22 23; do shows $leader streaming/serverz '"Leader"' && return; done; }

streaming() {
  local sync number settings leader
  fresh 'beside NATS Streaming' "$CHANNELS" "$STAN"
  soon shows 21 streaming/serverz STANDALONE
  compare 11 21 'stan-pub -d 1 -s 128' 'stan-pub -d 1 -s 1024' 'stan-pub --sync -d 1' 'stan-pub --sync -p 10 -d 1' 'stan-consume -d 1' \
    'stan-replay -n 600000' 'stan-replay -n 12000 --max-inflight 1' --warmup 5000
  for sync in true false; do
    stop
    say "three servers, NATS Streaming with sync: $sync"
    for number in 1 2 3; do
      settings="streaming { store: file, dir: data, $UNLIMITED, cluster { node_id: n#, peers: [n1, n2, n3], log_path: raft, sync: $sync } }, $ROUTES"
      start 1$number "$BAYOU" "$settings"
      start 2$number "$STAN" "$settings"
    done
    await
    soon find_leader
    compare 11 "$leader" --warmup 2000 'stan-pub -d 1 -s 128' 'stan-pub -d 1 -s 1024' 'stan-pub --sync -p 10 -d 1'
  done
}

nats() {
  local scenario few=() waiting=('js-pub --sync -p 10 -d 1' 'js-pub --sync -d 1' 'kv-put --sync -d 1' 'kv-watch -d 1' 'kv-get --keys 1000 -d 1')
  local rates=('js-pub -d 1' 'js-pub -d 1 -s 1024' 'js-pub -d 1 -s 1024 --payload random' 'js-consume -d 1' 'js-replay -d 1')
  fresh 'beside nats-server' "$STREAMS" "$NATS"
  compare 11 21 "${rates[@]}" "${waiting[@]}" 'pubsub -d 1 -s 16' 'fanout -d 1 -s 128 --subscribers 4' 'request -d 1'
  fresh 'beside nats-server with always' "$STREAMS" "$NATS" "$ALWAYS"
  for scenario in "${rates[@]}"; do few+=("$scenario vs ${scenario/-d 1/-n 3000}"); done
  compare 11 21 --warmup 300 "${few[@]}" "${waiting[@]}"
  fresh 'streams: Bayou, nats-server, and that with always' "$STREAMS" "$NATS"
  start 22 "$NATS" "$ALWAYS"
  await
  for scenario in 11 21 22; do "$LOAD" streams --window 1 --server "nats://$(address $scenario)"; done
}

waiting() {
  stop
  say 'waiting publishers and new servers'
  table --parts first three tmpfs --repeat 5
  table --parts one regions --repeat 3
  say 'the same with always'
  table --always --parts first three tmpfs one --repeat 3
}

neighbours() {
  stop
  say neighbours
  table --parts neighbours --repeat 3 --seconds 5 --scale 0.25
}

# mosquitto <settings>: as server 22.
mosquitto() {
  mkdir -p "$WORK/servers/22"
  printf 'listener 25242 127.0.0.1\nallow_anonymous true\nmax_queued_messages 0\n%b\n' "$1" >"$WORK/servers/22/conf"
  command "${MOSQUITTO:-mosquitto}" -c "$WORK/servers/22/conf" &>"$WORK/servers/22/log" &
  pids[22]=$!
  soon grep -q running "$WORK/servers/22/log"
}

devices() { "$LOAD" compare --quiet -a "nats://$(address 11 4)" -b "nats://$(address "$1" 4)" "${@:2}"; }

mqtt() {
  local port='mqtt { listen: @4# }' memory
  fresh 'beside mosquitto' "$STREAMS, $port"
  mosquitto ''
  devices 22 --repeat 15 mqtt-acked mqtt-shared
  memory=$(mktemp -d -p /dev/shm)
  fresh 'the same on tmpfs' "jetstream { store_dir: \"$memory\" }, $port"
  mosquitto ''
  devices 22 --repeat 5 mqtt-acked
  fresh 'beside mosquitto without delays' "$STREAMS, $port"
  rm -rf "$memory"
  mosquitto 'set_tcp_nodelay true\nmax_inflight_messages 0'
  devices 22 --repeat 5 mqtt-acked 'mqtt-pubsub -d 1 vs mqtt-pubsub -n 50000'
  fresh 'MQTT beside nats-server' "$STREAMS, $port" "$NATS"
  devices 21 'mqtt-acked -d 1' 'mqtt-pubsub -d 1'
  fresh 'the same with always' "$STREAMS, $port" "$NATS" "$ALWAYS, $port"
  devices 21 --warmup 300 'mqtt-acked -d 1'
  fresh 'devices' "$STREAMS, $port"
  "$LOAD" mqtt-devices --hold 5 --server "nats://$(address 11 4)" --pid "${pids[11]}"
}

in_database() { echo "streaming { store: sql, sql_options { driver: postgres, source: \"$1\" }, $UNLIMITED }"; }

postgres() {
  if [[ -z ${BAYOU_DATABASE:-} || -z ${STAN_DATABASE:-} ]]; then
    say 'PostgreSQL is left out: set BAYOU_DATABASE and STAN_DATABASE'
    return
  fi
  fresh 'channels in PostgreSQL' "$(in_database "$BAYOU_DATABASE")" "$STAN" "$(in_database "$STAN_DATABASE")"
  soon shows 21 streaming/serverz STANDALONE
  compare 11 21 --warmup 2000 'stan-pub -d 1 vs stan-pub -n 20000' 'stan-pub --sync -d 1' 'stan-consume -d 1 vs stan-consume -n 12000' \
    'stan-replay -n 600000 vs stan-replay -n 15000'
  say 'against files'
  start 22 "$BAYOU" "$CHANNELS"
  await
  compare 11 22 --warmup 2000 'stan-pub -d 1' 'stan-pub --sync -d 1' 'stan-consume -d 1' 'stan-replay -n 600000'
}

gateway() {
  fresh 'at a gateway, and at its server' "$STREAMS, streaming { $UNLIMITED }, cluster { name: c, listen: @31 }"
  start 12 "$BAYOU" 'jetstream: true, bayou { role: gateway }, cluster { name: c, listen: @32, routes: ["nats://@31"] }'
  await
  compare 12 11 --warmup 200000 'stan-pub -d 1' 'js-pub -d 1' 'stan-consume -d 1' 'js-consume -d 1'
}

order() {
  fresh 'order by key' "$STREAMS"
  load order --hold 0 -n 400000 --rounds 1 >/dev/null
  load order --hold 0 -n 400000 --rounds 3
  load order --hold 0 -n 400000 --rounds 3 --random
  load order --hold 0 -n 10000 --rounds 3 --workers 100 --work 10
  load order --hold 0 -n 10000 --rounds 3 --workers 100 --work 10 --ahead 100
}

leaves() {
  local leaf='leafnodes { remotes: [{ url: "nats-leaf://@51" }] }'
  fresh 'from a leaf to its hub' 'leafnodes { listen: @51 }' "$NATS"
  start 12 "$BAYOU" "$leaf"
  start 22 "$NATS" "$leaf"
  soon shows 12 leafz '"name"' && soon shows 22 leafz '"name"'
  "$LOAD" compare --quiet -a "nats://$(address 12),nats://$(address 11)" -b "nats://$(address 22),nats://$(address 21)" \
    'pubsub -n 1500000 -s 16' 'pubsub -n 250000 -s 1024'
  fresh 'a hub' 'leafnodes { listen: @51 }'
  "$LOAD" leaves --hold 12 --server "nats://$(address 11 5)" --pid "${pids[11]}"
}

# pour <count> <header with %d>: publishes messages of 128 bytes on 1,000 subjects to the stream S, in batches of which the last is acknowledged.
pour() {
  local first
  for ((first = 0; first < $1; first += 20000)); do
    awk -v first=$first -v header="$2" 'BEGIN {
      printf "CONNECT {\"verbose\":false,\"headers\":true}\r\nSUB ack 1\r\n"
      for (i = first; i < first + 20000; i++) {
        block = sprintf("NATS/1.0\r\n" header "\r\n\r\n", i)
        printf "HPUB s.%d %s %d %d\r\n%s%0128d\r\n", i % 1000, i == first + 19999 ? "ack" : "", length(block), length(block) + 128, block, i
      } }' | exchange 11 '"seq"' 60
  done
}

# exchange <server> <text of the answer> <seconds to wait>: sends its input.
exchange() (
  exec 3<>"/dev/tcp/127.0.0.1/$(address "$1" | cut -d : -f 2)"
  cat >&3
  while read -r -t "$3" line <&3; do [[ $line != *"$2"* ]] || exit 0; done
  exit 1
) 2>/dev/null

# ask <server> <subject> <header> <body>
ask() {
  printf 'CONNECT {"verbose":false,"headers":true}\r\nSUB ack 1\r\nHPUB %s ack %d %d\r\nNATS/1.0\r\n%s\r\n\r\n%s\r\n' \
    "$2" $((${#3} + 14)) $((${#3} + 14 + ${#4})) "$3" "$4" | exchange "$1" '"seq":' 0.25
}

add_stream() { "$BAYOU" req --fail -s "$(address 11)" '$JS.API.STREAM.CREATE.S' "{\"name\":\"S\",\"subjects\":[\"s.*\"],$1}" >/dev/null; }

size() {
  local verb header
  for verb in 'connect --count 1000' 'connect --count 30 --subscriptions 1000 --channels 3000' 'redelivery --count 1000 --ack-wait 1' \
    'order --keys 1000000 --rounds 1 --ordered-only' 'order -n 2000000 --rounds 1 --stuck'; do
    fresh "$verb" "$STREAMS, streaming { $UNLIMITED }"
    memory 'after the start'
    # shellcheck disable=SC2086 # The verb has its options with it.
    timed 'all of it' load $verb --hold 5
  done
  for header in 'Nats-TTL: 1h' 'Nats-XYZ: 1h'; do
    fresh "2,000,000 messages with $header" "$STREAMS"
    add_stream '"allow_msg_ttl":true'
    pour 2000000 "$header"
    sleep 5
    memory 'five seconds later'
  done
}

restart() { resume 11 && soon shows 11 readyz; }

restarts() {
  local signal
  for signal in TERM KILL; do end $signal 11 && timed "ready after SIG$signal" restart; done
}

starts() {
  fresh 'an empty server' "$STREAMS"
  end KILL 11 && rm -r "$WORK/servers/11/data" && timed ready restart
  fresh 'a channel with 1,000,000 messages' "$CHANNELS"
  load stan-pub -n 1000000 --repeat 1 --warmup 0 --quiet >/dev/null
  restarts
  fresh '10,000 channels' "$CHANNELS"
  load channels --count 10000 --hold 5
  restarts
  fresh '1,000,000 keys' "$STREAMS"
  load keys --hold 5
  end KILL 11 && resume 11 && load first-get
}

first_answers() {
  timed 'publish with an id' soon ask "$1" s.1 'Nats-Msg-Id: new' one &
  timed 'last message of a subject' soon ask "$1" '$JS.API.STREAM.MSG.GET.S' 'A: b' '{"last_by_subj":"s.2"}'
  wait $!
}

recovery() {
  local number leader
  stop
  say 'recovery, then the same with always'
  table --parts copy start --scale 0.25
  table --always --parts copy start --scale 0.25
  fresh '10,000,000 messages with ids, from a start after SIGKILL' "$STREAMS"
  add_stream '"num_replicas":1'
  pour 10000000 'Nats-Msg-Id: %d'
  end KILL 11 && resume 11 && first_answers 11
  stop
  say 'the same from SIGKILL of the leader of three'
  for number in 1 2 3; do start 1$number "$BAYOU" "$STREAMS, $ROUTES"; done
  await
  add_stream '"num_replicas":3'
  pour 10000000 'Nats-Msg-Id: %d'
  leader=$("$BAYOU" req -s "$(address 11)" '$JS.API.STREAM.INFO.S' '' | sed -n 's/.*"leader": *"s\([0-9]*\)".*/\1/p')
  end KILL "$leader" && first_answers $((leader == 11 ? 12 : 11))
}

# GNU time has the peak of a command's memory.
run() { /usr/bin/time -f "$1: %e s, %M KiB" "$BAYOU" "${@:2}" 2>&1 | tail -n 1; }

fill() { load stan-pub -n "$1" -s 10000 --payload random --window 1000 --repeat 1 --warmup 0 --quiet >/dev/null; }

backups() {
  local count server
  server=nats://$(address 11)
  for count in 30000 300000; do
    fresh "a backup of $count messages" "$CHANNELS"
    fill $count
    end TERM 11 && restart && memory 'after the start'
    run backup backup --server "$server" "$WORK/servers/backup"
    memory 'the server'
    run restore restore --from "$WORK/servers/backup" -dir "$WORK/servers/restored"
    rm -r "$WORK/servers/backup" "$WORK/servers/restored"
  done
  run 'first generation' backup --server "$server" --to "$WORK/servers/generations" && du -sm "$WORK/servers/generations"
  fill 3000
  run 'next generation' backup --server "$server" --to "$WORK/servers/generations" && du -sm "$WORK/servers/generations"
}

for part; do "$part"; done
