#!/usr/bin/env bash
# Waits to become the leader, and then writes its name to "last-run" every second.
# Usage: election.sh NAME
set -euo pipefail
api=http://${ENDPOINT:-127.0.0.1:11000}/v1
leader=leader/scheduler
name=$1

# The candidate that creates the key is the leader. ?ttl attaches the key to a new lease.
while true; do
  response=$(curl -sS --max-time 5 -o /dev/null \
    -w '%{http_code} %header{X-Graftd-Revision} %header{X-Graftd-Lease}' \
    -X PUT -H 'If-None-Match: *' --data-raw "$name" "$api/kv/$leader?ttl=5s")
  read -r status revision lease <<<"$response"
  case $status in
    200) break ;;
    412) echo waiting; sleep 1 ;;
    *) echo "cannot campaign: status $status" >&2; exit 1 ;;
  esac
done

# A leader can lose its lease at any moment, so each write checks that the key is still its own.
# A request that fails or times out also stops the work.
write=$(jq -n --arg leader "$leader" --argjson revision "$revision" --arg name "$name" '{
  "if": [{key: $leader, create_revision: $revision}],
  "then": [{put: "last-run", value: $name}]
}')
while [ "$(curl -fsS --max-time 5 -d "$write" "$api/txn" | jq .succeeded)" = true ]; do
  echo leading
  sleep 1
  curl -fsS --max-time 5 -o /dev/null -X POST "$api/leases/$lease/keepalive" || break
done
echo 'lost leadership' >&2
exit 1
