#!/usr/bin/env bash
# upgrade.sh: runs the upgrade tests of test/lifecycle from the binary OLD. By default it builds the last release in
# test/releases.txt, which needs the repository's history.
set -euo pipefail
cd "$(dirname "$0")/.."
if [ -z "${OLD:-}" ]; then
	read -r _ commit < <(tail -1 test/releases.txt)
	OLD=$PWD/bin/datapunk-$commit
	if [ ! -x "$OLD" ]; then
		work=$(mktemp -d)
		trap 'rm -rf "$work"' EXIT
		git archive "$commit" | tar -xC "$work"
		go build -C "$work" -trimpath -pgo=off -o "$OLD" ./cmd/datapunk
	fi
fi
DATAPUNK_OLD_BINARY=$(realpath "$OLD") go test -vet=off -count=1 -timeout 30m -run '^TestUpgrade' ./test/lifecycle "$@"
