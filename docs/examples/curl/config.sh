#!/usr/bin/env bash
# Prints the settings under config/, and then every change to them.
set -euo pipefail
api=http://${ENDPOINT:-127.0.0.1:11000}/v1
show='(.key // .key_base64) + if .deleted then " deleted" else " = \(.value // .value_base64)" end'

settings=$(curl -fsS --max-time 5 "$api/kv?prefix=config/")
jq -r "if .more then error(\"the settings exceed one page\") else .keys[] | $show end" <<<"$settings"

# Starting right after the revision of the read leaves no gap and repeats nothing.
# A line without changes is a progress notification.
next=$(jq '.revision + 1' <<<"$settings")
curl -fsS --no-buffer -H 'Accept: application/x-ndjson' "$api/watch?prefix=config/&start_revision=$next" |
  jq -r --unbuffered ".changes[]? | $show"

echo 'the watch has ended' >&2
exit 1
