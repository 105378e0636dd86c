#!/usr/bin/env bash
# Holds one build of Bayou against another in each scenario. Uses the ports 25111 to 25253 of 127.0.0.1, and needs curl.
#
#   bench/beside.sh NEW OLD LOAD [set-up...]   two published bayous and bayou-load; set-ups are one, three, leaf and regions
#
# Results differ from one start of the servers to the next, so each of the PAIRS (7) has fresh ones, which take short turns.
# A pair's ratio is the geometric mean of its turns. The file in RATIOS collects the pairs of several calls, and the regular
# expression in ONLY picks scenarios. The servers first run those WARM (0) times without being counted.
set -euo pipefail
source "$(dirname "$0")/servers.sh"
NEW=$(realpath "$1") OLD=$(realpath "$2") LOAD=$(realpath "$3")
readonly NEW OLD LOAD RATIOS=${RATIOS:-$WORK/ratios}
shift 3
(($# > 0)) || set -- one three leaf regions

# start_both <number> <settings>: starts that server on both sides.
start_both() {
  start "1$1" "${builds[1]}" "$2"
  start "2$1" "${builds[2]}" "$2"
}

is_picked() { [[ $1 =~ ${ONLY:-.} ]]; }

# compare <name of the set-up> <turns> <urls with @> <scenario...>
compare() {
  local name=$1 turns=$2 urls=$3 scenario picked=()
  for scenario in "${@:4}"; do
    if is_picked "$name: $scenario"; then picked+=("$scenario"); fi
  done
  ((${#picked[@]} > 0)) || return 0
  "$LOAD" compare --quiet --repeat "$turns" -a "${urls//@/nats://127.0.0.1:251}" -b "${urls//@/nats://127.0.0.1:252}" "${picked[@]}" |
    awk -v name="$name" -v pair="$$.$pair" -v turns="$turns" -v sign="$sign" '
      /^A: / { scenario = $0; sub(/^[^(]*\(/, "", scenario); sub(/ @.*/, "", scenario) }
      scenario && /(msg|req)\/s$/ { for (i = NF - turns; i < NF; i++) print name ": " scenario "\t" pair "\t" sign * log($i); scenario = "" }' >>"$record"
}

# The verb has no comparison of its own, and prints the rate of the ordered consumer.
order() { "$LOAD" order --server "nats://127.0.0.1:25${1}11" -n 50000 --rounds 1 --ordered-only --hold 0 | sed -n 's/^ordered//p' | tr -dc 0-9; }

one() {
  start_both 1 'jetstream { store_dir: data }, mqtt { listen: @41 }, streaming { store_limits { max_msgs: 0, max_bytes: 0, max_channels: 0 } }'
  await
}

load_one() {
  local turn rates=()
  compare one 6 @11 'pub -n 1500000' 'pubsub -n 1000000' 'fanout -n 200000' 'request -n 3000' \
    stan-{pub,consume,group,replay}' -n 80000' js-pub js-consume 'js-consume --pull' js-replay kv-put \
    'js-pub --sync -p 10 -n 4000' 'kv-get -n 4000' 'kv-watch -n 800'
  compare one 6 @41 'mqtt-pubsub -n 300000' 'mqtt-acked -n 4000'
  is_picked 'one: order' || return 0
  for turn in 1 2 1 2; do
    rates[turn]=$(order $turn)
    rates[3 - turn]=$(order $((3 - turn)))
    awk -v pair="$$.$pair" -v sign="$sign" -v a="${rates[1]}" -v b="${rates[2]}" 'BEGIN { print "one: order\t" pair "\t" sign * log(a / b) }' >>"$record"
  done
}

three() {
  local number
  for number in 1 2 3; do start_both $number "jetstream { store_dir: data }, $ROUTES"; done
  await
}

# The client is at each server in turn, since it matters much whether that one leads the stream.
load_three() {
  local number
  for number in 1 2 3; do compare three 2 @1$number 'js-pub --replicas 3 -n 60000' 'js-pub --replicas 3 --sync -p 10 -n 1500'; done
  compare three 6 @11,@12 'pubsub -n 500000' 'request -n 1200'
}

leaf() {
  start_both 1 'leafnodes { listen: @51 }'
  await
  start_both 2 'streaming { cluster_id: leaf }, leafnodes { remotes: [{ url: "nats-leaf://@51" }] }'
  await
}

load_leaf() { compare leaf 6 @12,@11 'pubsub -n 400000' 'request -n 1200'; }

regions() {
  local number server
  for number in 1 2; do
    start_both $number 'gateway { name: r#, listen: @3#, gateways: [{ name: r1, url: "nats://@31" }, { name: r2, url: "nats://@32" }] }'
  done
  await
  for server in "${!programs[@]}"; do soon shows "$server" gatewayz '"cid"'; done
}

load_regions() { compare regions 6 @11,@12 'pubsub -n 400000' 'request -n 1200'; }

# The builds change sides, so that neither always starts or runs first.
for ((pair = 1; pair <= ${PAIRS:-7}; pair++)); do
  if ((pair % 2)); then builds=('' "$NEW" "$OLD") sign=1; else builds=('' "$OLD" "$NEW") sign=-1; fi
  for setup; do
    "$setup"
    for ((pass = 0; pass < ${WARM:-0}; pass++)); do record=/dev/null "load_$setup"; done
    record=$RATIOS "load_$setup"
    stop
  done
done

printf '%-55s %5s %7s %14s\n' scenario pairs new/old 'standard error'
awk -F '\t' '
  !($1 in known) { known[$1]; names[++count] = $1 }
  { sum[$1, $2] += $3; turns[$1, $2]++ }
  END {
    for (key in sum) { split(key, parts, SUBSEP); ratio = sum[key] / turns[key]; n[parts[1]]++; total[parts[1]] += ratio; squares[parts[1]] += ratio * ratio }
    for (i = 1; i <= count; i++) {
      name = names[i]; mean = total[name] / n[name]
      printf "%-55s %5d %7.2f %14.2f\n", name, n[name], exp(mean), (n[name] > 1 ? sqrt((squares[name] / n[name] - mean * mean) / (n[name] - 1)) : 0)
    }
  }' "$RATIOS"
