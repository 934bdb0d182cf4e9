#!/bin/sh
# The entrypoint of every image. The first argument is the image's subcommand; the user's follow.
#   docker run raft-demo -id node0 /data/node0     runs graftd node -id node0 /data/node0
#   docker run -it raft-client bash                runs a shell
#   docker run raft-demo /raftnode -id node0 ...   the command line of the original demo
#   docker run graftd-etcd etcd --name a ...       a command line for etcd's image
# Every subcommand drops root, except chaos, which needs it for tc, and etcd, whose deployments mount
# data and keys that only root can read. `docker exec NODE graftd chaos` also runs as root.
set -eu
subcommand=$1
shift
case "$subcommand ${1:-}" in
  'vizor serve') shift ;;
esac

# vizor and log-pilot read a node's events from the container's stdout. Set GRAFTD_EVENTS to the empty
# string to turn that output off.
[ "$subcommand" != node ] || export GRAFTD_EVENTS="${GRAFTD_EVENTS--}"

# Succeeds if certs or insecure is set by a flag, an environment variable or the -config file.
has_security_setting() {
  [ -z "${GRAFTD_CERTS:-}${GRAFTD_INSECURE+set}" ] || return 0
  file=${GRAFTD_CONFIG:-} previous=
  for argument; do
    case $argument in
      -certs* | --certs* | -insecure* | --insecure*) return 0 ;;
      -config=* | --config=*) file=${argument#*=} ;;
    esac
    case $previous in -config | --config) file=$argument ;; esac
    previous=$argument
  done
  [ -n "$file" ] || return 1
  [ ! -f "$file" ] || grep -Eq '^[[:space:]-]*(certs|insecure)[[:space:]]*=' "$file"
}

# Without -certs or -insecure a server listens on loopback only, which is useless in a container, so
# -insecure becomes the default. That does not apply to shells and scripts: if they pass -certs, an
# inherited -insecure would admit clients without a certificate.
case "$subcommand ${1:-}" in
  'node -'* | 'node ' | 'vizor -'* | 'vizor ' | 'vizor replay' | *' /raftnode') is_server=true ;;
  *' graftd') case ${2:-} in node | vizor) is_server=true ;; *) is_server=false ;; esac ;;
  'node /'*) if [ -f "$1" ]; then is_server=false; else is_server=true; fi ;;
  *) is_server=false ;;
esac
if $is_server && ! has_security_setting "$@"; then
  export GRAFTD_INSECURE=true
  echo "graftd: without -certs this image runs with -insecure: it trusts every" \
    "client on the container's network, and anyone who can reach a published port" >&2
fi

case "${1:-}" in
  bash | sh | curl | ping | tc | ip | nft | graftd | etcd | etcdctl | etcdutl) exec "$@" ;;
  /*) [ ! -f "$1" ] || [ ! -x "$1" ] || exec "$@" ;;
esac
[ "$subcommand" != etcd ] || exec etcd "$@"

# Prints the group that owns the Docker or Podman socket, which vizor needs in order to read it.
socket_group() {
  for socket in /var/run/docker.sock /run/podman/podman.sock; do
    if [ -S "$socket" ]; then
      stat -c %g "$socket"
      return
    fi
  done
  echo 10001
}

# Gives the graftd user the data directories that root owns: bind mounts, and data that an earlier
# container wrote as root.
chown_data_directories() {
  [ "$(stat -c %u /data 2>/dev/null)" != 0 ] || chown 10001:10001 /data || true
  for argument; do
    if [ -d "$argument" ] && [ "$(stat -c %u "$argument")" = 0 ] &&
      { [ -e "$argument/member/identity" ] || [ -z "$(ls -A "$argument")" ]; }; then
      chown -R 10001:10001 "$argument" || true # graftd reports any permission error.
    fi
  done
}

if [ "$(id -u)" = 0 ]; then
  case $subcommand in
    node)
      chown_data_directories "$@"
      exec setpriv --reuid=10001 --regid=10001 --clear-groups graftd node "$@"
      ;;
    client) exec setpriv --reuid=10001 --regid=10001 --clear-groups graftd client "$@" ;;
    vizor)
      exec setpriv --reuid=10001 --regid=10001 --groups="$(socket_group)" graftd vizor "$@"
      ;;
  esac
fi
exec graftd "$subcommand" "$@"
