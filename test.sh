#!/usr/bin/env bash
# Tests the sources as they stand. The last line sums up, "N passed, N failed"; the exit code is 0 only if nothing failed.
#
#   ./test.sh                            quick, after every change: unit tests, released stores, seeds of the simulation, a server with two clients
#   ./test.sh all                        every protocol, a test of each promise, and fixed seeds of the worlds
#   ./test.sh extended                   the tests of single features that need processes of their own
#   ./test.sh ci                         both of these with one build: all that must hold before a change lands
#   ./test.sh long [part]                every test with a fresh seed, and what takes longer still; one of LONG_PARTS, or all in turn
#   ./test.sh coverage [seeds]           the lines of the server that simulated worlds reach, by folder
#   ./test.sh <suite> [class] [option]   one suite, by the name of its folder in tests/; options are those of xunit's runner
set -uo pipefail
cd "$(dirname "$0")"
# Programs live for seconds here. To profile them, or to map their compiled code twice, costs more than it gives; and a thread that
# spins while it waits takes the processor from another program.
export DOTNET_TieredPGO=0 DOTNET_EnableWriteXorExecute=0 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0
export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1 TESTINGPLATFORM_TELEMETRY_OPTOUT=1

readonly CONFIGURATION=Release
readonly CLIENTS=tests/Conformance/Clients # Has the lock file of the clients from npm.
readonly COMPILE_BETTER_AFTER=0x2710       # Milliseconds, as the runtime wants them: ten seconds.
readonly TOOLS="$PWD/artifacts/tools"      # Programs that are installed for the tests alone.
export PATH="$PATH:$TOOLS/bin:$TOOLS/s3/bin"
readonly STAGE="${1:-quick}"
readonly SIMULATION_SEEDS=200 WORLD_SEEDS=60 # The fixed ones, from 1 on.
readonly HAND_OVERS=tests/Mutants/HandOvers  # Faults that the worlds must notice.
readonly MUTATED=artifacts/mutants           # Copy of the sources with these faults. It stays, so that a world can be replayed there.

# Parts of `long`, each of at most 40 minutes on two cores: its name, and what it runs. Suite/Folder stands for the tests in that folder,
# and Suite for all its others, so a new test is always in a part. A word that begins with long_ is a function.
readonly LONG_PARTS=(
  "unit        Unit Fuzz"
  "simulation  Simulation long_simulation"
  "mutants     Mutants"
  "hand-overs  long_hand_overs"
  "worlds      long_worlds"
  "fleet       long_fleet"
  "real-worlds Worlds"
  "protocols   Conformance"
  "clients     Mqtt NatsNet"
  "packages    Packages"
  "process     Process"
  "stores      Process/Backups Process/Databases Process/Killing Process/Tracing"
  "migration   Process/Importing Process/Streams Process/Takeover"
  "portable    long_portable"
  "cluster     Cluster"
  "operations  Cluster/Topology Cluster/WalkThrough"
  "regions     Cluster/SuperClusters Cluster/Chaos"
  "upgrade     Cluster/Upgrade"
)

WORK=$(mktemp -d)
readonly WORK
suite_timeout=1800 # Seconds, or 0 for no limit; what hangs has failed like anything else.
passed=0 failed=0 skipped=0
times=()    # What took a second or more, and how long.
beside=""   # Process that runs the simulation and the worlds beside the other suites.

end_jobs() {
  kill $(jobs -p) 2>/dev/null
  wait
}

cleanup() {
  end_jobs
  rm -rf "$WORK"
}
trap cleanup EXIT

# limited <command...>: ends what hangs. Ctrl+C does not reach what `timeout` runs, but it ends the `wait`, and `cleanup` the rest.
limited() {
  (
    trap - INT QUIT TERM
    exec timeout --verbose --kill-after=10 "$suite_timeout" "$@"
  ) &
  wait $!
}

say() { printf '\n== %s\n' "$*"; }

has() { [[ -x "$(PATH="$PATH:/usr/sbin:/sbin" command -v "$1")" ]]; }

# took <name> <seconds>
took() { (($2 == 0)) || times+=("$1 $2"); }

# check <name> <command...>: passes or fails as a whole.
check() {
  local name=$1 start=$SECONDS status
  shift
  say "$name"
  "$@"
  status=$?
  took "$name" "$((SECONDS - start))"
  if ((status == 0)); then
    passed=$((passed + 1))
    printf '%s: passed in %d s\n' "$name" "$((SECONDS - start))"
  else
    failed=$((failed + 1))
    printf '%s: FAILED after %d s\n' "$name" "$((SECONDS - start))" | tee -a "$WORK/failures"
    return 1
  fi
}

# skip <what> <why>: a check that cannot be made here.
skip() {
  skipped=$((skipped + 1))
  printf '%s: %s\n' "$1" "$2" >>"$WORK/skips"
}

# The end of a long output is what people see first, and often all that is kept of it.
finish() {
  if [[ -s "$WORK/skips" ]]; then
    say "What was skipped"
    sort -u "$WORK/skips"
  fi
  if [[ -s "$WORK/failures" ]]; then
    say "What failed"
    cat "$WORK/failures"
  fi
  say "$STAGE in ${SECONDS} s"
  ((${#times[@]} == 0)) || printf '%s\n' "${times[@]}" | paste -sd, - | sed 's/,/, /g'
  printf '%d passed, %d failed' "$passed" "$failed"
  ((skipped == 0)) || printf ', %d skipped' "$skipped"
  printf '\n'
  exit "$((failed > 0))"
}

# The compiler would spend a third of its time on optimizing its own methods, most of which it needs a few hundred times. It counts
# calls at once, since the runtime would wait for a pause in which no new method is called. And it collects garbage seldom, on one thread.
build() {
  DOTNET_TC_CallCountThreshold=0x800 DOTNET_TC_CallCountingDelayMs=0 DOTNET_gcServer=0 DOTNET_gcConcurrent=0 DOTNET_GCgen0size=0x10000000 \
    dotnet build "$@" -c "$CONFIGURATION" -warnaserror -v quiet -clp:NoSummary
}

weaver() { dotnet "tests/Mutants/Weaver/bin/$CONFIGURATION/net11.0/Bayou.Weaver.dll" "$@"; }

# The solution leaves out the mutants, which are the core compiled once more. This only checks that their faults still fit its sources.
weave() {
  local projects
  read -ra projects < <(sed -n 's:.*<WovenProjects>\(.*\)</WovenProjects>.*:\1:p' tests/Mutants/Mutants.csproj)
  weaver tests/Mutants/Faults . "$WORK/woven" "${projects[@]}"
}

# The table of these faults in their README, the only place of their seeds. A line for each: its name, its seed, and the options of its worlds.
hand_overs() { sed -nE 's/^\| [^|]+ \| `([a-z-]+)` \| `(--only [^`]+)` \| ([0-9]+) \|.*/\1 \3 \2/p' tests/Mutants/README.md; }

# Fails if a fault does not fit the sources, or if the table names others than there are.
weave_hand_overs() {
  diff <(hand_overs | cut -d ' ' -f 1 | sort) <(basename -s .fault "$HAND_OVERS"/*.fault | sort) &&
    weaver "$HAND_OVERS" . "$WORK/hand-overs" Gateway Grains Grains.Shared
}

# install <Debian package...>. What cannot be had is named, and its tests are skipped and say so.
install() {
  local package
  (($#)) || return 0
  say "Installing $*"
  if [[ $EUID -ne 0 ]] || ! has apt-get; then
    printf 'Only root on Debian or Ubuntu can do that here: install them yourself, or the tests that need them are skipped.\n'
    return
  fi
  export DEBIAN_FRONTEND=noninteractive
  apt-get update -qq >/dev/null
  apt-get install -y -qq --no-install-recommends "$@" >/dev/null && return
  for package; do
    apt-get install -y -qq --no-install-recommends "$package" >/dev/null || printf 'Cannot be had: %s\n' "$package"
  done
}

# install_programs [program...]: what the suites of every stage compare with or look through, and these.
install_programs() {
  local program missing=()
  for program in nats-server strace gcc npm mosquitto "$@"; do has "$program" || missing+=("$program"); done
  has mosquitto_pub || missing+=(mosquitto-clients)
  [[ -e /usr/include/nats/nats.h ]] || missing+=(libnats-dev)
  install "${missing[@]}"
  install_node_packages || printf 'npm cannot install the clients in JavaScript; their tests are skipped.\n'
}

install_extended() {
  install_programs "$@"
  compgen -G '/usr/lib/postgresql/*/bin/postgres' >/dev/null || install postgresql
  install_helm || printf 'helm cannot be had; the tests of the chart are skipped.\n'
}

install_long() {
  install_extended chromium faketime pgbouncer
  has ip || install iproute2
  [[ -e /usr/include/fuse3/fuse.h ]] || install fuse3 libfuse3-dev
  install_emulator
  install_s3 || printf 'SeaweedFS cannot be had; the test of backups to S3 is skipped.\n'
}

# Debian has no package of it.
install_helm() { has helm || { has micromamba && micromamba create -q -y -p "$TOOLS" -c conda-forge kubernetes-helm >/dev/null; }; }

# A server that speaks S3. Debian has no package of it.
install_s3() { has weed || { has micromamba && micromamba create -q -y -p "$TOOLS/s3" -c conda-forge seaweedfs >/dev/null; }; }

# An emulator of another processor, and the libraries there that .NET needs.
install_emulator() {
  local libraries=/usr/lib/aarch64-linux-gnu
  if has qemu-aarch64-static && [[ -e "$libraries/libssl.so.3" && -e "$libraries/libstdc++.so.6" ]]; then return; fi
  [[ $EUID -ne 0 ]] || ! has dpkg || dpkg --add-architecture arm64
  install qemu-user-static libssl3:arm64 libstdc++6:arm64
}

# Only when the lock file has changed since the last time.
install_node_packages() {
  [[ "$CLIENTS/node_modules/.package-lock.json" -nt "$CLIENTS/package-lock.json" ]] ||
    (cd "$CLIENTS" && npm ci --no-audit --no-fund --loglevel=error && touch node_modules/.package-lock.json)
}

# The server compiled ahead of time, for the suites that start it: each start takes a third less of a processor. What would make
# starts faster still is left out, as it costs more than all of them. Where the compiler cannot be had, they start the one from the build.
publish_server() {
  local start=$SECONDS runtime
  [[ -z "${BAYOU_PROGRAM:-}" ]] || return
  say "Publish"
  # Named, since the option for the runtime of this machine compiles every library once more.
  runtime=$(dotnet msbuild Silo/Silo.csproj -getProperty:NETCoreSdkPortableRuntimeIdentifier)
  if dotnet publish Silo/Silo.csproj -c "$CONFIGURATION" -r "$runtime" --self-contained false \
    -p:RunAnalyzers=false -p:PublishReadyToRun=true -p:PublishReadyToRunCrossgen2ExtraArgs= -o "$WORK/server" -v quiet; then
    export BAYOU_PROGRAM="$WORK/server/bayou"
  fi
  took Publish "$((SECONDS - start))"
}

# The value of an attribute of the report's root elements, summed up.
sum_of() { grep -o "<assembly [^>]*" "$2" | grep -o " $1=\"[0-9]*\"" | tr -dc '0-9\n' | awk '{ sum += $1 } END { print sum + 0 }'; }

readable() { sed 's/&quot;/"/g; s/&lt;/</g; s/&gt;/>/g; s/&amp;/\&/g'; }

# The tests of a report that failed, each with the beginning of what it said and where.
failures() {
  awk -v RS='<test ' '/^[^>]* result="Fail"/ {
    name = $0; sub(/^[^>]* name="/, "", name); sub(/".*/, "", name)
    text = $0; sub(/^.*<message>/, "", text); sub(/<\/stack-trace>.*/, "", text); sub(/<\/message>[^<]*<stack-trace>/, "\n", text)
    count = split(text, lines, "\n")
    print name
    for (i = 1; i <= count && i <= 30; i++) print "  " substr(lines[i], 1, 300)
  }' "$1" | readable
}

# The tests of a report that were skipped, each with its reason.
skips() {
  awk -v RS='<test ' '/^[^>]* result="Skip"/ {
    name = $0; sub(/^[^>]* name="/, "", name); sub(/["(].*/, "", name)
    reason = $0; sub(/^.*<reason>(<!\[CDATA\[)?/, "", reason); sub(/(\]\]>)?<\/reason>.*/, "", reason)
    print name ": " reason
  }' "$1" | readable
}

# The ten tests of a report that took longest, but none that nobody waits for.
slowest() {
  grep -o '<test [^>]*' "$1" | sed -E 's/.* name="([^"]*)".* time="([^"]*)".*/\2 \1/' | readable |
    sort -rn | awk 'NR > 10 || $1 < 0.1 { exit } { $1 = sprintf("%6.1f s ", $1); print }'
}

# The program of a suite. It is started by its path, since `dotnet run` reads all project files first.
program_of() {
  local name
  name=$(sed -n 's:.*<AssemblyName>\(.*\)</AssemblyName>.*:\1:p' "tests/$1/$1.csproj")
  printf 'tests/%s/bin/%s/net11.0/%s' "$1" "$CONFIGURATION" "${name:-Bayou.$1}"
}

# run_program <suite> [option of xunit's runner...]. Most servers are gone after some seconds: to compile anew what was called often, as
# the runtime does from the first moment on, takes a quarter of their processor time and pays only where they stay.
# Simulated worlds stay.
run_program() {
  local name=$1 start=$SECONDS status settings=()
  shift
  rm -f "$WORK/$name.xml"
  [[ "$name" == Worlds ]] || ! has_servers "$name" || settings=("DOTNET_TC_CallCountingDelayMs=$COMPILE_BETTER_AFTER")
  limited env "${settings[@]}" dotnet "$(program_of "$name").dll" -noColor -noLogo -preEnumerateTheories -result-xml "$WORK/$name.xml" "$@"
  status=$?
  printf '%d' "$((SECONDS - start))" >"$WORK/$name.seconds"
  return "$status"
}

# tally <suite> <exit code>. A suite counts by its report: without one it crashed or hung, whatever it printed before.
tally() {
  local name=$1 status=$2 report="$WORK/$1.xml" ok bad
  took "$name" "$(<"$WORK/$name.seconds")"
  if [[ ! -s "$report" ]]; then
    failed=$((failed + 1))
    printf '%s: FAILED: no report, exit code %d after %d s\n' "$name" "$status" "$(<"$WORK/$name.seconds")" | tee -a "$WORK/failures"
    return
  fi
  ok=$(sum_of passed "$report")
  bad=$(($(sum_of failed "$report") + $(sum_of errors "$report")))
  # A program that says it failed did, even if every test in its report passed.
  ((status != 0 && bad == 0)) && bad=1
  passed=$((passed + ok)) failed=$((failed + bad)) skipped=$((skipped + $(sum_of skipped "$report")))
  failures "$report" >>"$WORK/failures"
  skips "$report" >>"$WORK/skips"
  printf '\nSlowest of %s:\n' "$name"
  slowest "$report"
  printf '%s: %d passed, %d failed in %d s\n' "$name" "$ok" "$bad" "$(<"$WORK/$name.seconds")"
}

# run_suite <name> [option of the runner...]
run_suite() {
  say "$1"
  run_program "$@"
  tally "$1" $?
}

# Whether a suite starts servers as processes, but for the one that makes packages and starts those.
has_servers() { [[ "$1" != Packages ]] && grep -rqwE 'ServerProcess|RunningServer' "tests/$1" --include='*.cs' --exclude-dir=obj; }

# threads_of <suite>. Where tests wait for servers most of the time, there is room for more of them; but not for more clusters, whose
# servers give each other up when they get no processor.
threads_of() { if [[ "$1" != Cluster && "$1" != Worlds ]] && has_servers "$1"; then printf 2x; else printf 1x; fi; }

# run_suites [option of the runner...]: all of them, one after the other, since some have limits of half a second. The simulation is
# left out while it runs beside the others, and `all` has no test of the mutants.
run_suites() {
  local name
  for name in $(suites); do
    [[ "$name" != Simulation || -z "$beside" ]] || continue
    [[ "$name" != Mutants || "$STAGE" != all ]] || continue
    run_suite "$name" -maxThreads "$(threads_of "$name")" "$@"
  done
}

suites() {
  local project
  for project in tests/*/*.csproj; do
    ! grep -q '<OutputType>Exe' "$project" || basename "$(dirname "$project")"
  done
}

# Whole clusters on virtual machines, a run for each seed. Fails if a run does, or if something that runs are there for never happened.
simulate() { limited dotnet "$(program_of Simulation).dll" run --first-seed "${BAYOU_SEED:-1}" --seeds "$1"; }

# The same without the table of what happened how often.
simulate_quietly() {
  if simulate "$1" >"$WORK/simulation.log"; then tail -n 1 "$WORK/simulation.log"; else cat "$WORK/simulation.log" && return 1; fi
}

# run_worlds <option...>: whole servers on virtual machines with their clients, an operator and faults, a world for each seed.
run_worlds() { limited dotnet "$(program_of Worlds).dll" run --first-seed "${BAYOU_SEED:-1}" "$@"; }

# run_beside [option of the runner...]: simulations mind no other load, so they get what the other suites leave of the processors.
run_beside() {
  trap end_jobs EXIT
  trap exit TERM
  renice -n 10 -p "$BASHPID" >/dev/null
  suite_timeout=0 # That is a tenth of one for as long as those run, so the limit is in finish_beside.
  keep seeds simulate "$SIMULATION_SEEDS"
  keep Simulation run_program Simulation "$@"
  keep worlds run_worlds --seeds "$WORLD_SEEDS" --surface --shrink
}

# keep <name> <command...>: its output and its exit code, for `show`.
keep() {
  "${@:2}" >"$WORK/$1.kept" 2>&1
  printf '%d' $? >"$WORK/$1.status"
}

show() { cat "$WORK/$1.kept" && [[ -s "$WORK/$1.status" ]] && return "$(<"$WORK/$1.status")"; }

# With the machine to themselves, all simulations take at most a quarter of an hour. If they ended long ago, another process may have that id.
await_beside() { [[ -s "$WORK/worlds.status" ]] || suite_timeout=1200 limited tail --pid="$beside" -f /dev/null; }

# Waits for the end of run_beside, and counts its tests.
finish_beside() {
  if ! check "Waiting for the simulations" await_beside; then
    kill "$beside"
    tail -v -n 20 "$WORK"/*.kept
    return
  fi
  check "Simulation: $SIMULATION_SEEDS seeds" show seeds
  say Simulation
  show Simulation
  tally Simulation $?
  check "Worlds: $WORLD_SEEDS seeds" show worlds
}

# Starts a server of its own on free ports and waits until it serves.
start_server() {
  local log="$WORK/server.log" attempt
  "${BAYOU_PROGRAM:-Silo/bin/$CONFIGURATION/net11.0/bayou}" -a 127.0.0.1 -p -1 -dir "$WORK/data" -l "$log" >"$WORK/server.out" 2>&1 &
  local server=$!
  for ((attempt = 0; attempt < 300; attempt++)); do
    server_port=$(sed -n 's/.*Listening for client connections on .*:\([0-9]*\)$/\1/p' "$log" 2>/dev/null)
    [[ -n "$server_port" ]] && grep -qs 'Streaming Server is ready' "$log" && return 0
    kill -0 "$server" 2>/dev/null || break
    sleep 0.1
  done
  cat "$WORK/server.out" "$log"
  return 1
}

load() { "bench/Load/bin/$CONFIGURATION/net11.0/bayou-load" "$@" --server "nats://127.0.0.1:$server_port" --messages 5000 --size 64; }

read_durable_back() { (cd "$CLIENTS" && node streaming.mjs closes_and_resumes_a_durable "$server_port"); }

quick() {
  check "Build" build Solution.sln '-t:tests\Unit;tests\Simulation;tests\Process' || finish
  run_suite Unit -trait- Stage=long -trait- Stage=extended -trait- Kind=Process # Those start other programs.
  run_suite Process -class '*.ReleasedStoreTests'
  check "Simulation: $SIMULATION_SEEDS seeds" simulate_quietly "$SIMULATION_SEEDS"
  check "Server" start_server || return
  check "Load: stan-consume" load stan-consume
  if ! has node || ! has npm; then
    skip "a client from npm" "node or npm is not installed"
  elif ! install_node_packages; then
    skip "a client from npm" "npm cannot install it"
  else
    check "A client from npm" read_durable_back
  fi
}

# before_landing <function that installs> <option of the runner...>: the work that `all` and `ci` share.
before_landing() {
  local scenario installing
  "$1" &
  installing=$!
  shift
  check "Every long test is in a part" parts_are_whole
  check "Build" build Solution.sln || finish
  if [[ "$STAGE" == all ]]; then check "The mutants fit the sources" weave; else build_mutants; fi
  check "The mutants of hand-overs fit the sources" weave_hand_overs
  wait "$installing"
  publish_server
  run_beside "$@" &
  beside=$!
  run_suites "$@"
  finish_beside
  if check "Server" start_server; then
    for scenario in pub pubsub request stan-pub stan-consume stan-group stan-replay; do check "Load: $scenario" load "$scenario"; done
  fi
  say "The largest source files. Is there a second idea in one of them?"
  git ls-files -z '*.cs' | xargs -0 wc -l | sort -rn | sed -n 2,11p
}

build_mutants() { check "Build of the mutants" build tests/Mutants; }

all() { before_landing install_programs -trait- Stage=long -trait- Stage=extended; }

ci() {
  suite_timeout=2700 # Each suite runs two stages.
  before_landing install_extended -trait- Stage=long
}

extended() {
  install_extended
  check "Build" build Solution.sln || finish
  build_mutants
  publish_server
  run_suites -trait Stage=extended -trait- Stage=long
}

part_names() { printf '%s\n' "${LONG_PARTS[@]}" | awk '{ print $1 }'; }

# steps_of [part]: what it runs, or all parts do, one on each line.
steps_of() { printf '%s\n' "${LONG_PARTS[@]}" | awk -v part="${1:-}" 'part == "" || $1 == part { for (i = 2; i <= NF; i++) print $i }'; }

# Each suite is in exactly one part, each folder exists and is in one, and the nightly workflow has every part. Prints what differs.
parts_are_whole() {
  diff <(steps_of | sort) <({ suites && compgen -A function long_ && steps_of | grep / | (cd tests && xargs ls -d); } | sort -u) &&
    diff <(part_names) <(sed -n 's/^ \{10\}- //p' .github/workflows/nightly.yml)
}

# run_step <Suite or Suite/Folder>. The long tests run after the others, as they would take the processors from those with tight limits.
run_step() {
  local name=${1%/*} folder options
  options=(-maxThreads "$(threads_of "$name")")
  if [[ $1 == */* ]]; then
    options+=(-class "*.${1#*/}.*")
  else
    for folder in $(steps_of | sed -n "s:^$name/::p"); do options+=(-class- "*.$folder.*"); done
  fi
  run_suite "$name" "${options[@]}" -trait- Stage=long
  run_suite "$name" "${options[@]}" -trait Stage=long
}

long_simulation() { check "Simulation: ${BAYOU_SIMULATION_SEEDS:=5000} seeds" simulate "$BAYOU_SIMULATION_SEEDS"; }

# The switch goes into the project that all woven ones refer to.
build_mutated_worlds() {
  weave_hand_overs && mv "$WORK/hand-overs/Mutation.g.cs" "$WORK" && rm -rf "$MUTATED" && mkdir -p "$MUTATED" &&
    git ls-files -z --cached --others --exclude-standard | tar -c --null -T - --ignore-failed-read | tar -x -C "$MUTATED" &&
    cp -R "$WORK/hand-overs/." "$MUTATED" && cp "$WORK/Mutation.g.cs" "$MUTATED/Grains.Interfaces" &&
    build "$MUTATED/tests/Worlds" -p:RunAnalyzers=false
}

# run_mutated <mutant, or "" for none> <first seed> <number of worlds> <option...>
run_mutated() { limited env BAYOU_MUTANT="$1" dotnet "$MUTATED/$(program_of Worlds).dll" run --first-seed "$2" --seeds "$3" "${@:4}" >"$WORK/mutated.log"; }

# shown_by <mutant>: the first seed of the last run with a symptom that the mutant expects, and that symptom.
shown_by() {
  sed -nE 's/^ +[0-9]+ NEW (.*); seeds ([0-9]+).*/\2 \1/p' "$WORK/mutated.log" |
    grep -F -f <(sed -n 's/^noticed by: //p' "$HAND_OVERS/$1.fault" | sed 's/ *| */\n/g') | sort -n | head -n 1
}

# is_noticed <mutant> <known seed> <option...>. Each change shifts what a seed does, so the seeds from 1 on follow the known one, some at a time.
is_noticed() {
  local name=$1 known=$2 batch=10 tried=0 last=0 seed symptom
  shift 2
  run_mutated "$name" "$known" 1 "$@"
  until read -r seed symptom < <(shown_by "$name"); do
    grep -q '^[1-9][0-9]* worlds, ' "$WORK/mutated.log" || { cat "$WORK/mutated.log" && return 1; }
    ((tried < ${BAYOU_MUTANT_WORLDS:-500})) || { printf '%s lives through %d worlds.\n' "$name" "$tried" && return 1; }
    run_mutated "$name" "$((last + 1))" "$batch" "$@"
    last=$(sed -nE 's/^seed ([0-9]+): .*/\1/p' "$WORK/mutated.log" | tail -n 1) tried=$((tried + batch))
  done
  printf 'Seed %d shows it: %s\n' "$seed" "$symptom"
  ((seed == known)) || printf 'Put this seed into tests/Mutants/README.md, in place of %d.\n' "$known"
  run_mutated "" "$seed" 1 "$@" || { cat "$WORK/mutated.log" && printf 'That world fails without the mutant too.\n' && return 1; }
}

long_hand_overs() {
  local row
  check "Build of the worlds with mutants" build_mutated_worlds || return
  while read -ra row -u 3; do check "Mutant ${row[0]}" is_noticed "${row[@]}"; done 3< <(hand_overs)
}

long_worlds() { check "Worlds: fresh seeds" run_worlds --minutes 30 --shrink; }

long_fleet() { check "Worlds: 200 trucks for a week" run_worlds --seeds 1 --only TruckFleet --trucks 200 --storm 604800; }

# Once more with the store that other systems than Linux have.
long_portable() { BAYOU_PORTABLE_DISK=1 run_suite Process -trait- Stage=long; }

# long [part]
long() {
  local steps step
  steps=$(steps_of "${1:-}")
  if [[ -z "$steps" ]]; then
    printf 'There is no part %s. Allowed: %s\n' "$1" "$(part_names | paste -sd, - | sed 's/,/, /g')"
    exit 1
  fi
  suite_timeout=3600
  check "Every long test is in a part" parts_are_whole
  case "${1:-}" in
    simulation | mutants | worlds) check "Build" build "tests/${1^}" || finish ;; # These start no server.
    hand-overs) check "Build" build tests/Mutants/Weaver || finish ;;
    fleet) check "Build" build tests/Worlds || finish ;;
    *)
      install_long
      check "Build" build Solution.sln || finish
      [[ -n "${1:-}" ]] || build_mutants
      publish_server
      ;;
  esac
  export BAYOU_PROPERTY_CASES="${BAYOU_PROPERTY_CASES:-100000}" BAYOU_KILL_ROUNDS="${BAYOU_KILL_ROUNDS:-50}"
  export BAYOU_SEED="${BAYOU_SEED:-$((RANDOM * 32768 + RANDOM))}"
  say "BAYOU_SEED=$BAYOU_SEED repeats this run"
  for step in $steps; do
    if [[ $step == long_* ]]; then "$step"; else run_step "$step"; fi
  done
}

# The lines of a report in the format of lcov, for each folder of a project, for each top folder, and for all.
lines_by_folder() {
  awk -F '[:,]' -v root="$PWD/" '
    /^SF:/ {
      count = split(substr($0, length(root) + 4), parts, "/")
      depth = parts[1] ~ /^Grains/ ? 2 : 3
      top = parts[1]
      is_generated = $0 ~ /\/obj\//
      folder = top
      for (i = 2; i <= depth && i < count; i++) folder = folder "/" parts[i]
    }
    /^DA:/ && !is_generated { for (i = split(folder " " top "/** **", names, " "); i > 0; i--) { all[names[i]]++; hit[names[i]] += $3 > 0 } }
    END { for (name in all) printf "%-40s %6d of %6d %3.0f %%\n", name, hit[name], all[name], 100 * hit[name] / all[name] }' "$1" | LC_ALL=C sort
}

# coverage [seeds]. Generated code is left out, and so are the importers and PostgreSQL, which run in no simulated world.
coverage() {
  check "Build" build tests/Worlds || finish
  check "Worlds with coverlet" dotnet msbuild tests/Worlds -t:Cover -v:minimal -p:Configuration="$CONFIGURATION" -p:BuildProjectReferences=false \
    -p:Seeds="${1:-$WORLD_SEEDS}" -p:SingleHit=true -p:CoverletOutputFormat=lcov -p:CoverletOutput="$WORK/lines.info" -p:ExcludeByFile='**/obj/**' \
    -p:Include='[Bayou.Gateway*]*%2c[Bayou.Grains*]*%2c[Bayou.Links]*%2c[Bayou.Raft]*%2c[Bayou.Records]*%2c[Bayou.Replication]*%2c[Bayou.Storage]*' || finish
  lines_by_folder "$WORK/lines.info"
}

# one_suite <suite> [class] [option...]. What is named is run whatever its stage; a whole suite is run without its long tests.
one_suite() {
  local name=$1
  shift
  check "Build" build "tests/$name" || finish
  if has_servers "$name"; then publish_server; fi
  if (($# == 0)); then
    [[ "$name" == Packages ]] || set -- -trait- Stage=long # That suite has long tests alone.
  elif [[ $1 != [-:]* ]]; then
    set -- -class "*.$1" "${@:2}"
  fi
  run_suite "$name" "$@"
}

if ! has dotnet; then
  printf 'Nothing can be tested: there is no .NET SDK (https://dotnet.microsoft.com/download/dotnet/11.0).\n'
  exit 1
fi
case "$STAGE" in
  quick | all | extended | ci | long | coverage) "$STAGE" "${@:2}" ;;
  *)
    if [[ ! -f "tests/$STAGE/$STAGE.csproj" ]]; then
      printf 'There is no suite %s. Allowed: quick, all, extended, ci, long, coverage, %s\n' "$STAGE" "$(suites | paste -sd, - | sed 's/,/, /g')"
      exit 1
    fi
    one_suite "$@"
    ;;
esac
finish
