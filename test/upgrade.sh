#!/usr/bin/env bash
# upgrade.sh: runs the upgrade tests of test/lifecycle from each release since 0.3, and then test/replay.sh.
# With OLD, it only upgrades from that binary.
set -euo pipefail
cd "$(dirname "$0")/.."
binaries=() failed=0
if [ -n "${OLD:-}" ]; then
	binaries=("$(realpath "$OLD")")
else
	for release in $(sed -n '/^0\.3 /,$s/ .*//p' test/releases.txt); do # earlier ones lack the features of the fixtures
		binaries+=("$(test/old-binary.sh "$release")")
	done
fi
for i in "${!binaries[@]}"; do
	echo "upgrading from ${binaries[i]}"
	DATAPUNK_OLD_BINARY=${binaries[i]} DATAPUNK_NEXT_BINARY=${binaries[i + 1]:-} \
		go test -vet=off -count=1 -timeout 30m -run '^TestUpgrade' ./test/lifecycle "$@" || failed=1
done
[ -n "${OLD:-}" ] || test/replay.sh || failed=1
exit $failed
