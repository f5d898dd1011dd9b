#!/usr/bin/env bash
# Runs every fuzzer for FUZZTIME (10m), or those whose name has ONLY in it. What the three
# that read foreign bytes found worth keeping becomes part of their corpus in testdata/fuzz.
# A failure does not stop the others; all are listed at the end.
set -euo pipefail
cd "$(dirname "$0")/.."
keep='test/protocol/FuzzWire types/keycodec/FuzzKey types/rowcodec/FuzzDecode'
failed=()
for file in $(grep -rlE '^func Fuzz' --include='*_test.go' . | sort); do
  dir=$(dirname "${file#./}")
  for name in $(sed -n 's/^func \(Fuzz[A-Za-z0-9_]*\)(.*/\1/p' "$file"); do
    [[ $dir/$name == *${ONLY:-}* ]] || continue
    echo "$dir $name"
    if ! output=$(go test -run '^$' -fuzz "^$name\$" -fuzztime "${FUZZTIME:-10m}" "./$dir" </dev/null 2>&1); then
      failed+=("$dir/$name")
      sed '/^fuzz: elapsed/d' <<<"$output"
      continue
    fi
    tail -3 <<<"$output"
    if [[ " $keep " == *" $dir/$name "* ]]; then
      mkdir -p "$dir/testdata/fuzz/$name"
      cp -n "$(go env GOCACHE)/fuzz/datapunk/$dir/$name"/* "$dir/testdata/fuzz/$name/" || true # it may have found nothing
    fi
  done
done
if ((${#failed[@]})); then
  printf 'FAILED %s\n' "${failed[@]}"
  exit 1
fi
