#!/bin/sh
# The first process of every image. The first argument is the subcommand of the image:
#   docker run raft-demo -id node0 /data/node0     graftd node -id node0 /data/node0
#   docker run -it raft-client bash                a shell
#   docker run raft-demo /raftnode -id node0 ...   as in the seed
# All but chaos, which needs tc, give up root. `docker exec NODE graftd chaos` has it all the same.
set -eu
subcommand=$1
shift
case "$subcommand ${1:-}" in
  'vizor serve') shift ;;
esac

# Who follows containers finds a node's events on its output: vizor, log-pilot. An empty
# GRAFTD_EVENTS keeps them off it.
[ "$subcommand" != node ] || export GRAFTD_EVENTS="${GRAFTD_EVENTS--}"

# Whether a flag, a variable or the file of -config says -certs or -insecure.
says_whom_it_trusts() {
  [ -z "${GRAFTD_CERTS:-}${GRAFTD_INSECURE+set}" ] || return 0
  file=${GRAFTD_CONFIG:-} before=
  for word; do
    case $word in
      -certs* | --certs* | -insecure* | --insecure*) return 0 ;;
      -config=* | --config=*) file=${word#*=} ;;
    esac
    case $before in -config | --config) file=$word ;; esac
    before=$word
  done
  [ -n "$file" ] || return 1
  [ ! -f "$file" ] || grep -Eq '^[[:space:]-]*(certs|insecure)[[:space:]]*=' "$file"
}

# Nobody reaches the loopback of a container. Not for shells and scripts: beside a -certs in them,
# -insecure would let in who has no certificate.
case "$subcommand ${1:-}" in
  'node -'* | 'node ' | 'vizor -'* | 'vizor ' | 'vizor replay' | *' /raftnode') serves=true ;;
  *' graftd') case ${2:-} in node | vizor) serves=true ;; *) serves=false ;; esac ;;
  'node /'*) if [ -f "$1" ]; then serves=false; else serves=true; fi ;;
  *) serves=false ;;
esac
if $serves && ! says_whom_it_trusts "$@"; then
  export GRAFTD_INSECURE=true
  echo "graftd: without -certs this image runs with -insecure: it trusts every" \
    "client on the container's network, and anyone who can reach a published port" >&2
fi

case "${1:-}" in
  bash | sh | curl | ping | tc | ip | nft | graftd) exec "$@" ;;
  /*) [ ! -f "$1" ] || [ ! -x "$1" ] || exec "$@" ;;
esac

# What the engine's socket belongs to is what vizor needs to read it.
groups_of_socket() {
  for socket in /var/run/docker.sock /run/podman/podman.sock; do
    if [ -S "$socket" ]; then
      stat -c %g "$socket"
      return
    fi
  done
  echo 10001
}

# To whom a node's data belongs: what a container of root left, and what was mounted, belongs to root.
hand_over_data() {
  [ "$(stat -c %u /data 2>/dev/null)" != 0 ] || chown 10001:10001 /data || true
  for word; do
    if [ -d "$word" ] && [ "$(stat -c %u "$word")" = 0 ] &&
      { [ -e "$word/identity" ] || [ -z "$(ls -A "$word")" ]; }; then
      chown -R 10001:10001 "$word" || true # graftd says what it may not do
    fi
  done
}

if [ "$(id -u)" = 0 ]; then
  case $subcommand in
    node)
      hand_over_data "$@"
      exec setpriv --reuid=10001 --regid=10001 --clear-groups graftd node "$@"
      ;;
    client) exec setpriv --reuid=10001 --regid=10001 --clear-groups graftd client "$@" ;;
    vizor)
      exec setpriv --reuid=10001 --regid=10001 --groups="$(groups_of_socket)" graftd vizor "$@"
      ;;
  esac
fi
exec graftd "$subcommand" "$@"
