#!/usr/bin/env bash
# Uploads and downloads a file of MB megabytes (2048) on a node with --memory 512MB, and interrupts two uploads. It fails if the checksums
# differ, if the node's resident memory exceeds its budget, or if an interrupted upload leaves rows.
set -euo pipefail
cd "$(dirname "$0")/.."
dir=$(mktemp -d) port=${PORT:-5666} mb=${MB:-2048}
export PGHOST=127.0.0.1 PGPORT=$port PGUSER=postgres PGOPTIONS=--client-min-messages=warning
unset GOGC GOMEMLIMIT
start() {
  "${DATAPUNK:-bin/datapunk}" start --data "$dir/data" --listen "127.0.0.1:$port" --socket '' --memory 512MB 2>>"$dir/log" &
  node=$!
  for _ in $(seq 600); do pg_isready -q && break; sleep 0.1; done
}
sql() { psql -XAtq -v ON_ERROR_STOP=1 -c "$1"; }
await() {
  for _ in $(seq 1000); do [ "$(sql "SELECT $1")" = t ] && return; sleep 0.2; done
  echo "timed out waiting for: $1" >&2
  return 1
}
content() { head -c "${mb}M" /dev/zero | openssl enc -aes-128-ctr -K "$(printf %032d "$1")" -iv "$(printf %032d 0)"; }
start
trap 'kill $node; wait $node; rm -rf "$dir"' EXIT
key=$(sql 'SELECT service_key FROM datapunk.prepare_app()')
sql "INSERT INTO storage.buckets (id, name) VALUES ('b', 'b')"
curl=(curl -sSf --noproxy '*' -H "apikey: $key") url=http://127.0.0.1:$port/storage/v1/object/b

expected=$(content 1 | md5sum)
upload=$(content 1 | "${curl[@]}" -T - -o /dev/null -w '%{speed_upload}' "$url/large")
actual=$("${curl[@]}" -w '%{stderr}%{speed_download}' "$url/large" 2>"$dir/speed" | md5sum)
peak=$(awk '/VmHWM/ { print int($2 / 1024) }' "/proc/$node/status")
echo "$mb MB: upload $((upload >> 20)) MB/s, download $(($(cat "$dir/speed") >> 20)) MB/s, peak resident memory $peak MB"
[ "$actual" = "$expected" ] || { echo "the checksums differ" >&2; exit 1; }

for victim in client node; do
  "${curl[@]}" -T - --limit-rate 20M -o /dev/null "$url/interrupted" < <(content 2 2>/dev/null) 2>/dev/null &
  client=$!
  await "EXISTS (SELECT FROM storage.contents WHERE object_id IS NULL AND size > $mb * 1048576::bigint / 32)"
  kill -9 "${!victim}"
  wait "${!victim}" "$client" 2>/dev/null || true
  [ $victim = client ] || start
  await "(SELECT count(*) FROM storage.contents) = 1"
  [ "$(sql 'SELECT (SELECT count(*) FROM storage.objects), count(*) FROM storage.chunks')" = "1|$((mb * 4))" ]
  echo "killing the $victim during an upload has left nothing"
done
[ "$peak" -le 512 ]
