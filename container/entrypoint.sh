#!/bin/sh
# The entrypoint of every image. The first argument is the image's subcommand; the user's follow.
#   docker run raft-demo -id node0 /data/node0     runs graftd node -id node0 /data/node0
#   docker run -it raft-client bash                runs a shell
#   docker run raft-demo /raftnode -id node0 ...   the command line of the original demo
#   docker run graftd-etcd etcd --name a ...       a command line for etcd's image
#   docker run graftd-demo -nodes 5                runs graftd demo -addr 0.0.0.0:8090 -nodes 5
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

arguments=$(printf '%s\n' "$@" true) # The last line is the value of a final switch.
config=

# setting FLAG: prints the value that a flag, or else an environment variable, or else the -config file
# gives FLAG. Fails if none of them sets it.
setting() {
  printf '%s\n' "$arguments" | sed -En -e "/^--?$1\$/{n;p;q;}" -e "s/^--?$1=//p" | grep '' ||
    printenv "GRAFTD_$(echo "$1" | tr a-z- A-Z_)" ||
    { [ -f "$config" ] && sed -En "s/^[[:space:]-]*$1\s*=\s*\"?([^[:space:]\"]*).*/\1/p" "$config" | grep ''; }
}

# Bypasses /etc/hosts, which peers do not share.
query_dns() { RES_OPTIONS='timeout:1 attempts:1' getent -s dns "$@"; }

# Succeeds if DNS resolves the name $1 to this container alone, and all of the node's certificates list it.
is_own_name() {
  resolved=$(query_dns ahostsv4 "$1" | cut -d ' ' -f 1 | sort -u)
  case " $(hostname -I)" in *" ${resolved:-none} "*) ;; *) return 1 ;; esac
  for certificate in $certificates; do
    # DER encodes a DNS name as the tag 0x82, its length and its text.
    sed '0,/BEGIN CERT/d; /END CERT/,$d' "$certificate" | base64 -di |
      LC_ALL=C grep -qzP "\\x82\\x$(printf %02x ${#1})\\Q$1\\E" || return 1
  done
}

# Prints a name by which peers find this container even after it was created again, or fails. That
# excludes the default host name, which is the container's ID. Reverse DNS gives CONTAINER.NETWORK.
find_own_name() {
  for name in $(hostname -f | grep -Evx '[0-9a-f]{12}') $(setting id) \
    $(query_dns hosts "$(hostname -I | cut -d ' ' -f 1)" | sed -E 's/^\S+\s+//; s/\.[^.]*$//'); do
    is_own_name "$name" && echo "$name" && return
  done
  return 1
}

# A container's IP address can change with every start, so a name becomes the default of -raddr.
advertise_name() {
  [ -z "$(setting raddr)" ] || return 0
  # On the host's network, systemd-resolved answers for names that no other machine knows.
  ! grep -qs '^nameserver 127.0.0.53' /etc/resolv.conf || return 0
  certificates=$(
    setting certs | sed 's|.$|&/tls.crt|'
    setting cert-file || true
    setting peer-cert-file || true
  )
  case $certificates$(setting insecure) in '' | false | 0) return ;; esac # The node stays on loopback.
  listen=$(setting listen-peer | cut -d , -f 1)
  case ${listen:=:12000} in
    :[1-9]* | 0.0.0.0:[1-9]* | '[::]:'[1-9]*)
      if name=$(find_own_name); then export GRAFTD_RADDR="$name:${listen##*:}"; fi
      ;;
  esac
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
config=$(setting config) || true
# A -config that is a pipe can be read only once, so it gets no defaults.
[ -z "$config" ] || [ -f "$config" ] || is_server=false
if $is_server && [ -z "$(setting certs)" ] && ! setting insecure >/dev/null; then
  export GRAFTD_INSECURE=true
  echo "graftd: without -certs this image runs with -insecure: it trusts every" \
    "client on the container's network, and anyone who can reach a published port" >&2
fi
case "$subcommand ${1:-} ${2:-}" in
  'node '[-/\ ]* | *' /raftnode '* | *' graftd node') ! $is_server || advertise_name ;;
esac

case "${1:-}" in
  bash | sh | curl | ping | tc | ip | nft | graftd | etcd | etcdctl | etcdutl) exec "$@" ;;
  /*) [ ! -f "$1" ] || [ ! -x "$1" ] || exec "$@" ;;
esac
[ "$subcommand" != etcd ] || exec etcd "$@"

# A published port does not reach loopback. The arguments after "--" belong to the user's program.
if [ "$subcommand" = demo ]; then
  words=" $* "
  case ${words%% -- *} in
    *' -addr'* | *' --addr'*) ;;
    *) set -- -addr 0.0.0.0:8090 "$@" ;;
  esac
fi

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
    client | demo) exec setpriv --reuid=10001 --regid=10001 --clear-groups graftd "$subcommand" "$@" ;;
    vizor)
      exec setpriv --reuid=10001 --regid=10001 --groups="$(socket_group)" graftd vizor "$@"
      ;;
  esac
fi
exec graftd "$subcommand" "$@"
