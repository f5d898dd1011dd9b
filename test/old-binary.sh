#!/usr/bin/env bash
# old-binary.sh RELEASE: prints the path of a release in test/releases.txt, bin/datapunk-COMMIT. If that is missing, it
# is built from the repository's history.
set -euo pipefail
cd "$(dirname "$0")/.."
commit=$(sed -n "s/^$1 //p" test/releases.txt)
binary=$PWD/bin/datapunk-${commit:?no such release}
if [ ! -x "$binary" ]; then
	work=$(mktemp -d)
	trap 'rm -rf "$work"' EXIT
	git archive "$commit" | tar -xC "$work"
	go build -C "$work" -trimpath -pgo=off -o "$binary" ./cmd/datapunk
fi
echo "$binary"
