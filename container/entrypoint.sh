#!/bin/sh
# The entrypoint of every image. The first argument is the image's subcommand; the user's follow.
#   docker run raft-demo -insecure -id a /data/a   runs graftd node -insecure -id a /data/a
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

# Succeeds if $1 names a program to run in place of the image's subcommand.
is_program() {
  case $1 in
    bash | sh | curl | ping | tc | ip | nft | graftd | etcd | etcdctl | etcdutl) ;;
    /*) [ -f "$1" ] && [ -x "$1" ] ;;
    *) return 1 ;;
  esac
}

# server_of ARGUMENT...: prints "node" or "vizor" if the user's arguments start that server.
server_of() {
  if [ "${1:-}" = /raftnode ]; then
    shift
    set -- node "$@"
  elif ! is_program "${1:-}"; then
    set -- "$subcommand" "$@"
  elif [ "${1##*/}" = graftd ]; then
    shift
  else
    return 0
  fi
  for argument; do
    case $argument in
      --) break ;;
      -h | -help | --help | -help-all | --help-all | -v | -V | -version | --version) return 0 ;;
    esac
  done
  case "${1:-} ${2:-}" in
    'node check' | 'node help' | 'vizor -json' | 'vizor --json') ;; # Only `vizor check` has that flag.
    'node '* | 'vizor ' | 'vizor -'* | 'vizor serve' | 'vizor replay') echo "$1" ;;
  esac
}

# The next three functions print the settings from one source, as lines of NAME=VALUE.
flag_settings() {
  while [ $# -gt 0 ] && [ "$1" != -- ]; do
    case $1 in
      -*=*) printf '%s\n' "$1" ;;
      -insecure | --insecure | -*auto-tls) printf '%s=true\n' "$1" ;;
      -*) printf '%s=%s\n' "$1" "${2:-}" ;;
    esac
    shift
  done | sed 's/^--\?//'
}

# As for graftd, an empty variable is unset.
variable_settings() {
  env | sed -En '/^GRAFTD_\w+=./{ s/^GRAFTD_(\w+)/\L\1/; :dash; s/^([^=]*)_/\1-/; t dash; p; }'
}

# A line may have a byte order mark, either kind of quotes, a comment and a carriage return.
file_settings() {
  LC_ALL=C sed -En "s/^(\xef\xbb\xbf)?[[:space:]-]*([a-z-]+)\s*=\s*[\"']?([^[:space:]\"'#]*).*/\2=\3/p" "$1"
}

# setting FLAG: prints the value of FLAG from the first source that sets it. Fails if none does.
setting() { printf '%s\n' "$settings" | sed -n "/^$1=/{s///p;q;}" | grep -a ''; }
has_value() { [ -n "$(setting "$1")" ]; }
is_true() { setting "$1" | grep -Eiqx "[\"']?(1|true|yes|on)[\"']?\s*"; }

# Succeeds if any TLS flag is set, even one that does not enable TLS.
has_tls_setting() {
  printf '%s\n' "$settings" | grep -Eq '^[a-z-]*(cert|tls|cipher|(key|ca|crl)-file)|^peer-skip-'
}

# Succeeds if the server uses TLS on a port. vizor's -cert and -cacert only apply to its requests.
serves_tls() {
  has_value certs || { [ "$server" = node ] &&
    { has_value cert-file || has_value peer-cert-file || is_true auto-tls || is_true peer-auto-tls; }; }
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
  ! has_value raddr || return 0
  # On the host's network, systemd-resolved answers for names that no other machine knows.
  ! grep -qs '^nameserver 127.0.0.53' /etc/resolv.conf || return 0
  # Otherwise the node stays on loopback.
  is_true insecure || has_value certs || { has_value cert-file && has_value peer-trusted-ca-file; } || return 0
  certificates=$(
    setting certs | sed 's|.$|&/tls.crt|'
    setting cert-file || true
    setting peer-cert-file || true
  )
  listen=$(setting listen-peer | cut -d , -f 1)
  case ${listen:=:12000} in
    :[1-9]* | 0.0.0.0:[1-9]* | '[::]:'[1-9]*)
      if name=$(find_own_name); then export GRAFTD_RADDR="$name:${listen##*:}"; fi
      ;;
  esac
}

# prepare_server ARGUMENT...: sets the defaults of a node, and exits if a server has neither TLS nor
# -insecure. Such a server would listen on loopback only, which is useless in a container.
prepare_server() {
  settings=$(flag_settings "$@" && variable_settings)
  if [ "$server" = node ] && has_value config; then
    config=$(setting config)
    # A pipe can be read only once, and graftd reports a file that cannot be read.
    { [ -f "$config" ] && [ -r "$config" ]; } || return 0
    settings=$(printf '%s\n' "$settings" && file_settings "$config")
  fi
  if [ "${1:-}" = /raftnode ] && ! has_tls_setting && ! setting insecure >/dev/null; then
    export GRAFTD_INSECURE=true
    settings=$(printf 'insecure=true\n%s' "$settings")
    echo "graftd node: /raftnode runs with -insecure: it trusts every client on the container's" \
      "network, and anyone who can reach a published port" >&2
  fi
  if ! serves_tls && ! is_true insecure; then
    echo "graftd $server: other containers can reach this one only with TLS or -insecure; add -certs DIR" \
      "(see graftd cert new), or add -insecure if you trust the container's network and anyone who can" \
      "reach a published port" >&2
    exit 2
  fi
  [ "$server" != node ] || advertise_name
}

server=$(server_of "$@")
[ -z "$server" ] || prepare_server "$@"
! is_program "${1:-}" || exec "$@"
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
