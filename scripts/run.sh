#!/usr/bin/env bash
# Creates the Docker network mynet and starts vizor, which reads the logs of the labeled containers.
# Containers that are already running are left unchanged. scripts/stop.sh removes them.
# Usage: scripts/run.sh [--nodes] [--logstash] [--port N]
#   --nodes      also start three nodes: node0, node1 and node2. Their logs contain keys and values,
#                and they accept `graftd chaos ... -on NODE`
#   --logstash   collect the logs through log-pilot and Logstash, as the original demo did, instead of
#                reading them from Docker
#   --port N     the host port of the web UI (default 8090)
set -eu
repository=$(cd "$(dirname "$0")/.." && pwd)
cd "$repository"
. container/docker.sh

nodes=false
logstash=false
port=8090
while [ $# -gt 0 ]; do
  case "$1" in
    --nodes) nodes=true ;;
    --logstash) logstash=true ;;
    --port) port=${2:?'run: --port needs a number'} && shift ;;
    *)
      echo "run: unknown option $1; the options are --nodes, --logstash and --port" >&2
      exit 2
      ;;
  esac
  shift
done
find_docker run || exit 1
for image in raft-demo raft-client vizor; do
  image_exists "$image" || { echo "run: image $image not found; run scripts/build.sh" >&2 && exit 1; }
done

# The daemon resolves the source of a mount. Docker Desktop and a remote daemon have their socket at the
# usual path, whatever address the client uses. A rootless daemon has only the socket of its user.
socket=/var/run/docker.sock
if run_docker info -f '{{.SecurityOptions}}' 2>/dev/null | grep -q name=rootless; then
  address=${DOCKER_HOST:-$(run_docker context inspect -f '{{.Endpoints.docker.Host}}')}
  socket=${address#unix://}
  if [ "$socket" = "$address" ]; then
    echo "run: the socket of the rootless Docker at $address is unknown; run this script on its machine," \
      "with DOCKER_HOST=unix://\$XDG_RUNTIME_DIR/docker.sock" >&2
    exit 1
  fi
fi
# Unlike -v, --mount fails if the socket does not exist, instead of creating a directory.
socket_mount=type=bind,source=$socket,target=/var/run/docker.sock

# Docker chooses a subnet that the host does not use.
run_docker network inspect "$network" >/dev/null 2>&1 || run_docker network create "$network" >/dev/null

# start NAME ARGUMENT...: starts the container NAME unless it is already running. Its log is
# limited to 60 MB, in the only format that log-pilot reads.
start() {
  local name=$1
  shift
  if container_exists "$name" && ! container_is_ours "$name"; then
    echo "run: another container is named $name; rename it with: docker rename $name NEW_NAME" >&2
    exit 1
  fi
  container_is_running "$name" && return 0
  ! container_exists "$name" || run_docker rm -f "$name" >/dev/null
  run_docker run -d --net "$network" --name "$name" -h "$name" \
    --log-driver json-file --log-opt max-size=20m --log-opt max-file=3 "$@" >/dev/null
}

# After a failed connection, log-pilot sends its batches out of order.
wait_for_logstash() {
  local deadline=$((SECONDS + 300))
  echo "Waiting for Logstash to listen on port 5044..."
  until run_docker exec logstash bash -c ': </dev/tcp/127.0.0.1/5044' 2>/dev/null; do
    if ! container_is_running logstash || [ "$SECONDS" -ge "$deadline" ]; then
      echo "run: Logstash does not listen on port 5044; for the reason, run: docker logs logstash" >&2
      exit 1
    fi
    sleep 1
  done
}

if $logstash; then
  start vizor -p "127.0.0.1:$port:8090" vizor -insecure
  for image in logstash-http "$log_pilot_image"; do
    image_exists "$image" || { echo "run: image $image not found; run scripts/build.sh" >&2 && exit 1; }
  done
  start logstash --memory 768m logstash-http
  wait_for_logstash
  # log-pilot defaults to version 1.23 of the Docker API, which Docker 25 and later reject.
  version=$(run_docker version -f '{{.Server.APIVersion}}')
  start log-pilot --cap-add SYS_ADMIN --mount "$socket_mount" -v /:/host:ro \
    -v /etc/localtime:/etc/localtime:ro -e LOGGING_OUTPUT=logstash -e LOGSTASH_HOST=logstash \
    -e LOGSTASH_PORT=5044 -e "DOCKER_API_VERSION=$version" "$log_pilot_image"
else
  start vizor -p "127.0.0.1:$port:8090" --mount "$socket_mount,readonly" vizor -insecure -docker
fi

if $nodes; then
  pids=()
  for n in 0 1 2; do
    start "node$n" --cap-add=NET_ADMIN -p 127.0.0.1::11000 --label aliyun.logs.catalina=stdout \
      raft-demo -insecure -chaos -trace auto -id "node$n" -peers node0,node1,node2 "/data/node$n" &
    pids+=($!)
  done
  # The nodes start concurrently, and form the cluster once all three run.
  for pid in "${pids[@]}"; do wait "$pid"; done
fi
echo "No TLS or authentication (-insecure): open to this host and the containers in $network."
echo "Web UI: http://localhost:$port"
