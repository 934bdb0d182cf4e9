#!/usr/bin/env bash
# Acquires a lock, reads a line, and writes it to the key "report" only if the lock is still held.
set -euo pipefail
api=http://${ENDPOINT:-127.0.0.1:11000}/v1
lock=locks/report

# If-None-Match creates the key only if it does not exist. The key expires after 30 seconds.
# Each holder creates the key anew, so the revision of this write is a token that only grows.
while true; do
  response=$(curl -sS --max-time 5 -o /dev/null -w '%{http_code} %header{X-Graftd-Revision}' \
    -X PUT -H 'If-None-Match: *' -d '' "$api/kv/$lock?ttl=30s")
  read -r status token <<<"$response"
  case $status in
    200) break ;;
    412) echo waiting; sleep 1 ;;
    *) echo "cannot acquire the lock: status $status" >&2; exit 1 ;;
  esac
done
echo "locked with token $token; type a line"
read -r line || true

# The key may have expired by now. One transaction checks the token, writes and releases the lock.
written=$(jq -n --arg lock "$lock" --argjson token "$token" --arg line "$line" '{
  "if": [{key: $lock, create_revision: $token}],
  "then": [{put: "report", value: $line}, {delete: $lock}]
}' | curl -fsS --max-time 5 -d @- "$api/txn" | jq .succeeded)
if [ "$written" != true ]; then
  echo "refused: token $token is stale" >&2
  exit 1
fi
echo written
