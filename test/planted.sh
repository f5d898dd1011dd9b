#!/usr/bin/env bash
# Plants each of BUGS in a binary of its own, and fails unless the chaos test on five nodes reports an anomaly within MINUTES (3).
set -euo pipefail
cd "$(dirname "$0")/.."
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT

for bug in ${BUGS:-snapshot order cutover ownership recovery}; do
  case $bug in
  snapshot) file=view_route.go edit='s/ref.at = v.snapshot.At/ref.at = 0/' ;; # each group reads its own snapshot
  order) file=participant_commit.go edit='s/l.Decide(l.life, o.at,/l.Decide(l.life, o.at*kv.Timestamp(bit(len(o.value) > 0)),/' ;; # one-phase commits ignore the oracle
  ownership) file=freeze.go edit='s/json.Marshal(record.With(c))/json.Marshal(record)/' ;; # a source goes on taking writes
  cutover) file=move.go edit='s/if _, err := m.round(ctx); err != nil/if err := ctx.Err(); err != nil/' ;; # a move omits the last changes
  recovery) file=recovery.go edit='s/l.Finish(ctx, p.ID, status)/l.Finish(ctx, p.ID, commit.Status{Committed: !status.Committed, At: l.store.Applied()})/' ;;
  *) echo "unknown bug $bug" && exit 2 ;;
  esac
  sed "$edit" "kv/shard/$file" >"$dir/$file"
  ! cmp -s "kv/shard/$file" "$dir/$file" || { echo "$bug: the edit no longer applies" && exit 1; }
  echo "{\"Replace\": {\"$PWD/kv/shard/$file\": \"$dir/$file\"}}" >"$dir/overlay.json"
  "${GO:-go}" build -ldflags=-w -overlay "$dir/overlay.json" -o "$dir/datapunk" ./cmd/datapunk
  SHARDS=1 CLOCKS=true LEVEL='read committed' BIN=$dir/datapunk test/chaos.sh >"$dir/log" 2>&1 || true
  found=$(grep -m 1 -o 'round [0-9]* of seed .*' "$dir/log") || { cat "$dir/log" && echo "$bug: not found" && exit 1; }
  echo "$bug: ${found:0:160}"
done
