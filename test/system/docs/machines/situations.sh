# shellcheck shell=bash
# The situations in which the procedures of the documentation begin. For `<!-- run: given lost-quorum -->`, shells.py
# sources this file in the reader's shell, and calls `given lost-quorum`.
#
# Each situation gets new machines kv1 to kv4, at 10.0.0.1 to 10.0.0.4. They are namespaces that look like Debian with
# graftd's package, so the commands of a page run exactly as an operator types them. All machines share the reader's
# working directory, which stands for the files that the operator copies between them.

machines_directory=$(dirname "$(realpath "${BASH_SOURCE[0]}")")
repository=${machines_directory%/test/*}
members=(kv1 kv2 kv3)

# Ends the shell with the code 77, on which shells.py skips the blocks of this situation.
skip() {
  echo "$1" >&2
  exit 77
}

need() { command -v "$1" >/dev/null || skip "$1 is not installed"; }

wait_until() {
  local deadline=$((SECONDS + 25))
  until "$@" >/dev/null 2>&1; do
    ((SECONDS < deadline)) || { echo "timed out waiting for: $*" >&2 && exit 1; }
    sleep 0.1
  done
}

# Machines.

create_network() {
  ip link add machines type bridge || skip "this kernel has no network bridges"
  ip address add 10.0.0.254/24 dev machines
  ip link set machines up
  mkdir /run/machines
  printf '%s\n' "127.0.0.1 localhost" "10.0.0."{"1 kv1","2 kv2","3 kv3","4 kv4"} >/run/machines/hosts
  mount --bind /run/machines/hosts /etc/hosts
}

# Runs in the namespaces of a new machine. Gives it files of its own, and installs graftd as the package does.
install_system() {
  local name=$1 repository=$2 program=$3 directory
  mount -t tmpfs tmpfs /run
  for directory in /etc /usr/bin /var/lib; do
    mkdir -p /run/{upper,work}"$directory"
    mount -t overlay -o "lowerdir=$directory,upperdir=/run/upper$directory,workdir=/run/work$directory" \
      overlay "$directory"
  done
  hostname "$name"
  printf '%s\n' "$4" >/etc/hosts
  rm -rf /usr/bin/graftd /etc/graftd /etc/default/{etcd,graftd*}
  mkdir -p /etc/graftd /etc/systemd/system /var/lib/{graftd,etcd}
  touch /usr/bin/graftd
  mount --bind "$program" /usr/bin/graftd
  cp "$repository"/container/debian/*.service /etc/systemd/system
  id graftd >/dev/null 2>&1 || useradd --system --no-log-init graftd
  mount -t tmpfs -o mode=755 tmpfs /var/lib/graftd
  mount -t tmpfs -o "mode=700,uid=$(id -u etcd 2>/dev/null || echo 0)" tmpfs /var/lib/etcd
}

create_machine() {
  local name=$1 pid
  # The first process collects the services that exit.
  setsid unshare --net --uts --mount --pid --fork --mount-proc bash -c 'sleep infinity & wait' >/dev/null 2>&1 &
  wait_until pgrep -P $!
  pid=$(pgrep -P $!)
  wait_until pgrep -P "$pid" sleep
  echo "$pid" >"/run/machines/$name.pid"
  ip link add "$name" type veth peer name eth0 netns "$pid"
  ip link set "$name" master machines up
  on "$name" sh -ec "ip link set lo up; ip address add 10.0.0.${name#kv}/24 dev eth0; ip link set eth0 up"
  on "$name" bash -ec "$(declare -f install_system)"'; install_system "$@"' - \
    "$name" "$repository" "$(realpath "$(command -v graftd)")" "$(</etc/hosts)"
}

# Ends every process of the machine at once, as a power failure does.
power_off() {
  local name
  for name; do
    ip link delete "$name"
    kill -KILL "$(<"/run/machines/$name.pid")"
    rm "/run/machines/$name.pid"
  done
}

given() {
  local file
  grep -q 4294967295 /proc/self/uid_map || skip "the services run as users of their own, which needs root"
  grep -qw overlay /proc/filesystems || skip "this kernel has no overlay file system"
  [[ -d /run/machines ]] || create_network
  for file in /run/machines/*.pid; do
    [[ ! -e $file ]] || power_off "$(basename "$file" .pid)"
  done
  unset "${!GRAFTD_@}" "${!ETCDCTL_@}"
  [[ $PATH == "$machines_directory":* ]] || export PATH=$machines_directory:$PATH
  cd "$(mktemp -d)" || exit
  for file in kv1 kv2 kv3 kv4; do
    create_machine $file
  done
  "situation_${1//-/_}"
}

# Clusters.

# configure MACHINE LINE...
configure() { printf '%s\n' "${@:2}" | on "$1" tee -a "/etc/graftd/$1.conf" >/dev/null; }

# nodes COMMAND MACHINE... runs `systemctl COMMAND` for the member on each of these machines.
nodes() {
  local name
  for name in "${@:2}"; do
    on "$name" systemctl "$1" "graftd@$name"
  done
}

has_voters() { [[ $(graftd client members | grep -c ' voter') == "$1" ]]; }

# form LINE MACHINE... starts one cluster on these machines, with this further line in the configuration of each.
form() {
  local name peers
  peers=$(tr ' ' , <<<"${*:2}")
  for name in "${@:2}"; do
    configure "$name" "peers = $peers" "${1//NAME/$name}"
  done
  nodes start "${@:2}"
  export GRAFTD_ENDPOINTS=$peers ETCDCTL_ENDPOINTS=${peers//,/:11000,}:11000
  wait_until has_voters $(($# - 1))
}

# Returns when every endpoint has applied the write.
put() {
  local endpoint
  wait_until graftd client put "$1" "$2"
  for endpoint in ${GRAFTD_ENDPOINTS//,/ }; do
    wait_until graftd client -endpoints "$endpoint" get "$1"
  done
}

# form_etcd SCHEME [LINE...] starts Debian's etcd unit on the members. SCHEME is that of the client URLs.
form_etcd() {
  local name
  for name in "${members[@]}"; do
    printf '%s\n' "ETCD_LISTEN_CLIENT_URLS=$1://0.0.0.0:2379" "ETCD_ADVERTISE_CLIENT_URLS=$1://$name:2379" \
      ETCD_LISTEN_PEER_URLS=http://0.0.0.0:2380 "ETCD_INITIAL_ADVERTISE_PEER_URLS=http://$name:2380" \
      ETCD_INITIAL_CLUSTER=kv1=http://kv1:2380,kv2=http://kv2:2380,kv3=http://kv3:2380 "${@:2}" |
      on "$name" tee /etc/default/etcd >/dev/null
    on "$name" systemctl start --no-block etcd
  done
  export GRAFTD_ENDPOINTS=kv1:2379,kv2:2379,kv3:2379 ETCDCTL_ENDPOINTS=$1://kv1:2379,$1://kv2:2379,$1://kv3:2379
}

replace_etcd_binary() {
  local name
  need etcd
  need etcdctl
  for name in "${members[@]}" kv4; do
    on "$name" ln -sf graftd /usr/bin/etcd
  done
}

# A salvage or a repair would find the data in the log, so it must be only in the snapshot.
keeps_no_log=$'insecure = true\nsnapshot-threshold = 1\nsnapshot-interval = 50ms\ntrailing-logs = 1'

has_saved() {
  curl -sf "http://$1:11000/v1/status" | python3 -c '
import json, sys
status = json.load(sys.stdin)
sys.exit(status["snapshot_index"] != status["last_index"])'
}

save_and_stop() {
  local name
  put size large
  for name; do
    wait_until has_saved "$name"
  done
  nodes stop "$@"
}

# Backs up a cluster of these machines, stops it, and damages every copy of the key `motd`.
lose_value() {
  local name
  form "$keeps_no_log" "$@"
  put motd welcome
  graftd client snapshot save store.backup
  put color blue
  save_and_stop "$@"
  for name; do
    on "$name" env LC_ALL=C sed -i s/welcome/velcome/g "/var/lib/graftd/$name/member/state.db"
  done
}

# falsify MACHINE OLD NEW
falsify() {
  on "$1" env PYTHONPATH="$repository/test" python3 -B -c "
from harness.sabotage import falsify_history
falsify_history('/var/lib/graftd/$1/member/state.db', b'$2', b'$3')"
}

# expire CERTIFICATE KEY signs the certificate again with the CA in certs, with no time left.
expire() {
  openssl x509 -in "$1" -x509toreq -key "$2" -copy_extensions copy |
    openssl x509 -req -copy_extensions copy -CA certs/ca.crt -CAkey certs/ca.key -days 0 -out expired.crt
  mv expired.crt "$1"
  wait_until sh -c "graftd cert show certs 2>&1 | grep expired"
}

# Gives each member its directory from `graftd cert new`.
distribute_certificates() {
  local name
  for name in "${members[@]}"; do
    on "$name" sh -ec "cp -r certs/$name /etc/graftd/; chown -R graftd:graftd /etc/graftd/$name"
  done
}

# The situations.

situation_machines() { :; }

# The names also have the addresses fd00::1 to fd00::4, which a lookup returns first. kv4 has two further addresses,
# 192.0.2.4 and 2001:db8::4, with which it can play a machine of another network. No other situation may follow.
situation_dual_stack() {
  local name
  need nft
  on kv4 nft 'add table inet probe; add chain inet probe input; add rule inet probe input reject with tcp reset' ||
    skip "this kernel lacks nftables or its reject statement"
  ip address add fd00::fe/64 dev machines nodad || skip "this kernel has no IPv6"
  printf '%s\n' "fd00::"{"1 kv1","2 kv2","3 kv3","4 kv4"} >>/etc/hosts
  for name in "${members[@]}" kv4; do
    on "$name" tee /etc/hosts </run/machines/hosts >/dev/null
    on "$name" sh -ec "ip address add fd00::${name#kv}/64 dev eth0 nodad
      ip -4 route add default dev eth0; ip -6 route add default dev eth0"
  done
  on kv4 sh -ec "ip address add 192.0.2.4 dev eth0; ip address add 2001:db8::4 dev eth0 nodad"
  [[ $(getent ahosts kv1) == fd00::1*10.0.0.1* ]] || skip "this machine's resolver does not return IPv6 and then IPv4"
}

situation_cluster() {
  form "insecure = true" "${members[@]}"
  put color blue
}

situation_backup() {
  situation_cluster
  graftd client snapshot save store.backup
  put color red
}

situation_failed_member() {
  situation_cluster
  nodes stop kv3
}

situation_failed_majority() {
  situation_cluster
  nodes stop kv2 kv3
}

situation_misconfigured_member() {
  situation_failed_member
  configure kv3 "quota-byts = 4GiB"
  nodes start kv3 || true
}

situation_full_disk() {
  local name
  situation_cluster
  put junk/1 x
  for name in "${members[@]}"; do
    on "$name" mount -o remount,size=160m /var/lib/graftd
    on "$name" fallocate -l 110M /var/lib/graftd/old.log
  done
}

situation_deleted_keys() {
  form "insecure = true" "${members[@]}"
  graftd client put app/color blue app/size 7
  graftd client put app/color red
  graftd client del -prefix app/
}

situation_archive() {
  form "insecure = true" "${members[@]}"
  printf '%s\n' "ETCDCTL_ENDPOINTS=$ETCDCTL_ENDPOINTS" GRAFTD_INTERVAL=1s | on kv4 tee /etc/default/graftd-archive
  on kv4 systemctl start graftd-archive
  wait_until on kv4 graftd archive status /var/lib/graftd-archive
  graftd client put app/color blue app/size 7
  graftd client put app/color red
  graftd client del -prefix app/
  wait_until on kv4 sh -c "graftd client history -from /var/lib/graftd-archive app/color | grep delete"
  graftd client compact
}

situation_archive_of_a_replaced_cluster() {
  situation_archive
  nodes stop "${members[@]}"
  configure kv1 "force-new-cluster = on"
  nodes start kv1
  wait_until on kv4 sh -c "journalctl -u graftd-archive | grep accept-cluster"
}

situation_two_clusters() {
  form "insecure = true" kv3
  put app/color red
  put app/size large
  form "insecure = true" kv1 kv2
  put app/color blue
  export GRAFTD_ENDPOINTS=kv1,kv2,kv3
}

situation_damaged_directory() { lose_value kv1; }

situation_lost_value() {
  lose_value "${members[@]}"
  nodes start "${members[@]}"
}

situation_divergence() {
  need etcdctl
  form "$keeps_no_log" "${members[@]}"
  put color green
  put color blue
  save_and_stop "${members[@]}"
  falsify kv2 green greed
  falsify kv3 green greet
  nodes start "${members[@]}"
}

damage_until_excluded() {
  graftd chaos damage color -on node:kv3:11000
  graftd client -endpoints kv3 -timeout 200ms get color
  on kv3 journalctl -u graftd@kv3 | grep 'staying out of service'
}

situation_repeated_repairs() {
  form $'insecure = true\nchaos = true' "${members[@]}"
  put color blue
  wait_until damage_until_excluded
}

situation_deleted_directories() {
  local name
  situation_cluster
  for name in "${members[@]}"; do
    on "$name" rm -r "/var/lib/graftd/$name"
  done
}

situation_secured_cluster() {
  graftd cert new certs kv1=10.0.0.1 kv2=10.0.0.2 kv3=10.0.0.3 -client admin
  distribute_certificates
  export GRAFTD_CERTS=certs/admin
  form "certs = /etc/graftd/NAME" "${members[@]}"
  graftd client user set admin admin
}

situation_intruder() {
  situation_secured_cluster
  graftd client user set ann observe
  echo OLD-PASSWORD | graftd client user password ann
  OLD_TOKEN=$(graftd client token new ann)
  export OLD_TOKEN
}

situation_expired_certificate() {
  situation_secured_cluster
  nodes stop kv1
  expire certs/kv1/tls.crt certs/kv1/tls.key
  distribute_certificates
}

situation_real_etcd() {
  need etcd
  need etcdctl
  form_etcd http
  wait_until etcdctl endpoint health
  etcdctl put app/color blue
}

situation_converted_etcd() {
  local name
  situation_real_etcd
  for name in "${members[@]}"; do
    on "$name" systemctl stop etcd
    on "$name" dpkg-divert --local --rename /usr/bin/etcd
    on "$name" ln -s graftd /usr/bin/etcd
  done
  for name in "${members[@]}"; do
    on "$name" systemctl start --no-block etcd
  done
  wait_until etcdctl endpoint health
}

situation_etcd_cluster() {
  replace_etcd_binary
  form_etcd http "$@"
  wait_until has_voters 3
  put color blue
}

situation_etcd_backup() {
  situation_etcd_cluster
  graftd client snapshot save store.backup
  put color red
}

situation_failed_etcd_member() {
  situation_etcd_cluster
  on kv3 systemctl stop etcd
}

situation_failed_etcd_majority() {
  situation_failed_etcd_member
  on kv2 systemctl stop etcd
  on kv1 systemctl stop etcd
}

situation_full_store() {
  local count=0
  situation_etcd_cluster ETCD_QUOTA_BACKEND_BYTES=2097152
  while graftd client put "junk/$((count += 1))" "$(printf %0100000d 0)"; do :; done
}

situation_forgotten_root_password() {
  situation_etcd_cluster
  etcdctl user add root:forgotten
  etcdctl user grant-role root root
  etcdctl auth enable
}
