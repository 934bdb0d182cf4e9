#!/usr/bin/env bash
# Removes the containers that scripts/run.sh and the commands in docs/operations/docker.md start, and
# their network.
# Usage: scripts/stop.sh [--volumes]
#   --volumes   also remove the nodes' data volumes
set -eu
repository=$(cd "$(dirname "$0")/.." && pwd)
cd "$repository"
. container/docker.sh
remove=(rm -f)
case "${1:-}" in
  '') ;;
  --volumes) remove+=(-v) ;;
  *)
    echo "stop: unknown option $1; the only one is --volumes" >&2
    exit 2
    ;;
esac
find_docker stop || exit 1
for name in node0 node1 node2 raft-cli log-pilot logstash vizor; do
  container_is_ours "$name" || continue
  run_docker stop -t 5 "$name" >/dev/null 2>&1 || true
  # This fails for a container that was started with --rm, which Docker removes by itself.
  run_docker "${remove[@]}" "$name" >/dev/null 2>&1 || true
done
if run_docker network inspect "$network" >/dev/null 2>&1; then
  run_docker network rm "$network" >/dev/null ||
    echo "stop: the network $network is used by other containers and was not removed" >&2
fi
