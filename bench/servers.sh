# Starts and ends the servers of figures.sh and beside.sh, which read this file. Uses the ports 25111 to 25253 of 127.0.0.1, and needs curl.
WORK=$(mktemp -d)
readonly WORK ROUTES='cluster { name: c, listen: @3#, routes: ["nats://@31", "nats://@32", "nats://@33"] }'
declare -A pids=() programs=()
trap 'stop; rm -rf "$WORK"' EXIT

# Servers have a side, 1 or 2, and a number. A port is 25, the side, its kind and the number.
address() { echo "127.0.0.1:25${1:0:1}${2:-1}${1:1}"; }

# start <side and number> <program> <settings>. In the settings an @ stands for the address up to the side, and a # for the number.
start() {
  local settings=${3//@/127.0.0.1:25${1:0:1}}
  mkdir -p "$WORK/servers/$1"
  printf 'server_name: s%s\nlisten: %s\nhttp: %s\n%s\n' "$1" "$(address "$1")" "$(address "$1" 2)" "${settings//#/${1:1}}" >"$WORK/servers/$1/conf"
  programs[$1]=$2
  resume "$1"
}

resume() {
  (cd "$WORK/servers/$1" && exec "${programs[$1]}" -c conf &>>log) &
  pids[$1]=$!
}

end() { { kill "-$1" "${pids[$2]}" && wait "${pids[$2]}"; } 2>/dev/null || true; }

stop() {
  local server
  for server in "${!pids[@]}"; do end KILL "$server"; done
  pids=() programs=()
  rm -rf "$WORK/servers"
}

# soon <command...>: repeats it for up to two minutes.
soon() {
  local deadline=$((SECONDS + 120))
  until "$@"; do
    ((SECONDS < deadline)) || { tail -n 5 "$WORK"/servers/*/log >&2 && return 1; }
    sleep 0.02
  done
}

# shows <server> <page> [text]
shows() { [[ $(curl -fs "http://$(address "$1" 2)/$2" && echo ok) == *"${3:-}"*ok ]]; }

await() {
  local server
  for server in "${!programs[@]}"; do soon shows "$server" healthz; done
}
