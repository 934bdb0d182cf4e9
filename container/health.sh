#!/bin/sh
# The health check of all images. A node is healthy if it is ready for requests, and vizor if it
# responds. Any other process, such as a shell or a client, is healthy as long as it runs.
arguments=$(tr '\0' '\n' </proc/1/cmdline)

# flag_value FLAG: prints the value of FLAG on the command line of process 1.
flag_value() {
  printf '%s\n' "$arguments" |
    sed -n -e "/^--\{0,1\}$1\$/{n;p;q;}" -e "/^--\{0,1\}$1=/{s/^[^=]*=//p;q;}"
}

# setting FLAG ENVIRONMENT_VALUE: prints the flag's value, or else ENVIRONMENT_VALUE, or else the
# value in the -config file.
setting() {
  value=$(flag_value "$1")
  value=${value:-$2}
  file=$(flag_value config)
  file=${file:-${GRAFTD_CONFIG:-}}
  if [ -z "$value" ] && [ -r "$file" ]; then
    value=$(LC_ALL=C sed -En "s/^(\xef\xbb\xbf)?[[:space:]-]*$1\s*=\s*[\"']?([^[:space:]\"'#]*).*/\2/p" "$file")
  fi
  printf '%s' "$value"
}

# probe FLAG ENVIRONMENT_VALUE DEFAULT_PORT PATH: requests PATH from the address in that setting.
# Docker and Podman pass the host's proxy to containers, and that proxy cannot reach this address.
probe() {
  address=$(setting "$1" "$2")
  case $address in
    *\]:* | [!\[]*:*) host=${address%:*} port=${address##*:} ;;
    *) host=$address port=$3 ;;
  esac
  case $host in
    '' | 0.0.0.0 | '[::]') host=127.0.0.1 ;;
  esac
  if [ -n "$(setting certs "${GRAFTD_CERTS:-}")" ]; then
    # The certificate is not verified, because the request is local and contains no secret, and a
    # certificate from the operator's own CA need not include the loopback address.
    exec curl -gfsS -m 2 --noproxy '*' -o /dev/null --insecure "https://$host:$port$4"
  fi
  exec curl -gfsS -m 2 --noproxy '*' -o /dev/null "http://$host:$port$4"
}

case "$(printf '%s' "$arguments" | tr '\n' ' ')" in
  *raftnode* | *'graftd node'*) probe haddr "${GRAFTD_HADDR:-}" 11000 /readyz ;;
  *'graftd vizor'*) probe addr "${GRAFTD_ADDR:-}" 8090 /livez ;;
esac
