#!/bin/sh
# Whether the container does what it is there for: a node takes requests, vizor serves its page.
# Anything else, a shell or a client, is well as long as it runs.
words=$(tr '\0' '\n' </proc/1/cmdline)

given() {
  printf '%s\n' "$words" |
    sed -n -e "/^--\{0,1\}$1\$/{n;p;q;}" -e "/^--\{0,1\}$1=/{s/^[^=]*=//p;q;}"
}

# setting FLAG VARIABLE: what the flag gives, else the variable, else the file of -config.
setting() {
  value=$(given "$1")
  value=${value:-$2}
  file=$(given config)
  file=${file:-${GRAFTD_CONFIG:-}}
  if [ -z "$value" ] && [ -r "$file" ]; then
    value=$(sed -n "s/^[ -]*$1 *= *\"\{0,1\}\([^ \"]*\).*/\1/p" "$file")
  fi
  printf '%s' "$value"
}

# ask FLAG VARIABLE PORT PATH: at the address of that setting, else at the port.
ask() {
  address=$(setting "$1" "$2")
  case $address in
    *\]:* | [!\[]*:*) host=${address%:*} port=${address##*:} ;;
    *) host=$address port=$3 ;;
  esac
  case $host in
    '' | 0.0.0.0) host=127.0.0.1 ;;
    '[::]') host='[::1]' ;;
  esac
  if [ -n "$(setting certs "${GRAFTD_CERTS:-}")" ]; then
    # It asks itself and tells no secret; a certificate of one's own authority need not name loopback.
    exec curl -gfsS -m 2 -o /dev/null --insecure "https://$host:$port$4"
  fi
  exec curl -gfsS -m 2 -o /dev/null "http://$host:$port$4"
}

case "$(printf '%s' "$words" | tr '\n' ' ')" in
  *raftnode* | *'graftd node'*) ask haddr "${GRAFTD_HADDR:-}" 11000 /readyz ;;
  *'graftd vizor'*) ask addr "${GRAFTD_ADDR:-}" 8090 /livez ;;
esac
