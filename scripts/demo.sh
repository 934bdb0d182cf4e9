#!/usr/bin/env bash
# Runs three nodes and the web UI on this machine until Ctrl-C. Needs neither Docker nor root.
set -u

usage() {
  cat <<'TEXT'
Usage: scripts/demo.sh [options]
  -p, --base-port N   HTTP ports N, N+1, N+2, peer ports 1000 above (default 11000)
  --vizor-port N      port of the web UI (default 8090)
  --data DIR          keep the data here (default: a temporary directory, removed at the end)
  --slow-motion       use timeouts of 5 to 10 s, slow enough to watch
  --build DIR         use the graftd in this build directory instead of building release
  --exit              exit when the demo finishes
TEXT
}

print() { printf '%s\n' "$*"; }
fail() {
  printf 'demo: %s\n' "$*" >&2
  exit 1
}
usage_error() {
  printf 'demo: %s\nTry: scripts/demo.sh --help\n' "$*" >&2
  exit 2
}
is_port() { [[ $1 =~ ^[0-9]{1,5}$ ]] && [ "$1" -ge 1 ] && [ "$1" -le 65535 ]; }
now_ms() { date +%s%3N; }

repository=$(cd "$(dirname "$0")/.." && pwd) || exit 1
base_port=11000
vizor_port=8090
data=
build=
exit_when_done=false
preset=normal

while [ $# -gt 0 ]; do
  case "$1" in
    -p | --base-port) base_port=${2:-} && shift ;;
    --vizor-port) vizor_port=${2:-} && shift ;;
    --data) data=${2:-} && shift ;;
    --build) build=${2:-} && shift ;;
    --slow-motion) preset=slow-motion ;;
    --exit) exit_when_done=true ;;
    -h | --help) usage && exit 0 ;;
    *) usage_error "unknown option $1" ;;
  esac
  shift || usage_error 'the last option needs a value'
done
if ! is_port "$base_port" || ! is_port $((base_port + 1002)); then
  usage_error "--base-port \"$base_port\" is not a number between 1 and 64533"
fi
is_port "$vizor_port" || usage_error "--vizor-port \"$vizor_port\" is not a valid port"

names=(node0 node1 node2)
http_ports=("$base_port" $((base_port + 1)) $((base_port + 2)))
raft_ports=($((base_port + 1000)) $((base_port + 1001)) $((base_port + 1002)))
endpoints="127.0.0.1:${http_ports[0]},127.0.0.1:${http_ports[1]},127.0.0.1:${http_ports[2]}"
ui_url="http://127.0.0.1:$vizor_port/"
pids=()
temporary=

is_running() { kill -0 "$1" 2>/dev/null; }

# Stops the processes that this script started: with SIGTERM, and after 5 s with SIGKILL.
clean_up() {
  local code=$? pid deadline
  trap - EXIT
  trap '' INT TERM HUP
  for pid in "${pids[@]}"; do
    kill -TERM "$pid" 2>/dev/null
  done
  deadline=$(($(now_ms) + 5000))
  for pid in "${pids[@]}"; do
    while is_running "$pid" && [ "$(now_ms)" -lt "$deadline" ]; do sleep 0.02; done
    while kill -KILL "$pid" 2>/dev/null; do sleep 0.02; done
  done
  [ -z "$temporary" ] || rm -rf "$temporary"
  exit "$code"
}
trap clean_up EXIT
trap 'exit 130' INT
trap 'exit 143' TERM HUP

port_is_used() { (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }

check_ports() {
  local port
  for port in "${http_ports[@]}" "${raft_ports[@]}" "$vizor_port"; do
    if port_is_used "$port"; then
      fail "port $port is in use; stop the program that uses it, or choose other ports with" \
        "--base-port and --vizor-port"
    fi
  done
}

build_graftd() {
  "$repository/scripts/install-deps.sh" || exit 1
  print 'Building graftd. The first build takes about eight minutes on two cores.'
  { cmake -S "$repository" --preset release --log-level=WARNING >/dev/null &&
    cmake --build "$repository/build/release" --target graftd; } ||
    fail 'the build failed; the errors are above'
  build=$repository/build/release
}

# start NAME ARGUMENT...: runs graftd in the background, with its output in the data directory.
start() {
  local name=$1
  shift
  "$graftd" "$@" >"$data/$name.log" 2>"$data/$name.errors" </dev/null &
  pids+=($!)
  disown # Otherwise the shell reports a killed node as if this script had failed.
}

# wait_until DESCRIPTION COMMAND...: retries COMMAND until it succeeds. Exits with the end of each
# process's stderr if 15 s pass or a process exits.
wait_until() {
  local description=$1 deadline pid
  shift
  deadline=$(($(now_ms) + 15000))
  until "$@" >/dev/null 2>&1; do
    for pid in "${pids[@]}"; do
      is_running "$pid" || fail_with_logs "a process exited while the demo waited for $description"
    done
    [ "$(now_ms)" -lt "$deadline" ] || fail_with_logs "timed out after 15 s while waiting for $description"
    sleep 0.02
  done
}

fail_with_logs() {
  local errors
  for errors in "$data"/*.errors; do
    [ ! -s "$errors" ] || sed "s|^|$(basename "$errors" .errors): |" "$errors" | tail -n 5 >&2
  done
  fail "$1"
}

client() { "$graftd" client -endpoints "$endpoints" "$@"; }
http_get() {
  exec 4<>"/dev/tcp/127.0.0.1/$1" || return 1
  printf 'GET %s HTTP/1.0\r\nHost: 127.0.0.1:%s\r\n\r\n' "$2" "$1" >&4
  cat <&4
  exec 4>&-
}
count_voters() { client -o json members | tr '{' '\n' | grep -c '"role":"voter"'; }
has_three_voters() { [ "$(count_voters)" = 3 ]; }
ui_shows_leader() { http_get "$vizor_port" /api/status | grep -q '},"leader":"node'; }

show_and_run() {
  print "\$ graftd client ${*}"
  client "$@"
}

if [ -z "$data" ]; then
  temporary=$(mktemp -d) || fail 'cannot create a temporary directory'
  data=$temporary
else
  { mkdir -p "$data" && [ -w "$data" ]; } || fail "the directory $data cannot be written"
fi

check_ports
[ -n "$build" ] || build_graftd
graftd=$build/graftd
[ -x "$graftd" ] || fail "$graftd not found; build it first"

started=$(now_ms)
start vizor vizor serve -addr "127.0.0.1:$vizor_port" -allow-writes
wait_until 'the web UI' http_get "$vizor_port" /
for i in 0 1 2; do
  join=()
  [ "$i" = 0 ] || join=(-join "127.0.0.1:${http_ports[0]}")
  start "${names[$i]}" node -id "${names[$i]}" -haddr "127.0.0.1:${http_ports[$i]}" \
    -raddr "127.0.0.1:${raft_ports[$i]}" -vizor "${ui_url%/}" -trace full -chaos -preset "$preset" \
    "${join[@]}" "$data/${names[$i]}"
done
wait_until 'a leader' client leader
wait_until 'a leader in the web UI' ui_shows_leader
print "The web UI shows a leader $(($(now_ms) - started)) ms after the start."
wait_until 'three voters' has_three_voters

show_and_run put user kj || fail 'the write failed'
show_and_run put a 1 b 2 || fail 'the write failed'
show_and_run get user || fail 'the read failed'
show_and_run members || fail 'the members could not be listed'
print
print "Web UI: $ui_url"
$exit_when_done && exit 0

print "Nodes: ${endpoints//,/, }; data and logs in $data"
print 'Authentication is disabled. The nodes listen on localhost only.'
print "Try: $graftd client -endpoints $endpoints put hello world"
print "     kill -9 ${pids[1]}    (node0; the web UI shows the election)"
print 'Ctrl-C stops everything.'
while :; do sleep 1; done
