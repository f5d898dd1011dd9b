#!/usr/bin/env bash
# replay.sh: plays the logic files and the manual of the last release in test/releases.txt against the binary
# DATAPUNK_TEST_BINARY. The blocks whose results differ must be exactly those in test/replay-differences.txt.
# Needs the repository's history, and logs to bin/replay.
set -euo pipefail
cd "$(dirname "$0")/.."
export LC_ALL=C DATAPUNK_TEST_BINARY=${DATAPUNK_TEST_BINARY:-$PWD/bin/datapunk}
out=$PWD/bin/replay list=test/replay-differences.txt work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
if grep -vE '^(#|$|[^ ]+:[0-9,]+ (corrected|hole|refusal|changed): .)' $list; then
	echo "$list: these lines lack a kind or a reason"
	exit 1
fi
read -r release commit < <(tail -n1 test/releases.txt)
mkdir -p "$out"
go test -vet=off -c -o "$out" ./test/logic ./test/manual

# play PACKAGE TESTS runs tests where their relative paths lead to the release's files.
play() (
	mkdir -p "$work/$1" && cd "$work/$1" &&
		DATAPUNK_REPLAY=$release "$out/${1##*/}.test" -test.v -test.timeout 30m -test.run "^Test($2)\$" </dev/null
)

listed() {
	awk '/^[^#]/ { n = split($1, part, /[:,]/); for (i = 2; i <= n; i++) print part[1] ":" part[i] }' $list | sort
}

log=$out/$release.log status=ok
git archive "$commit" | tar -xC "$work"
play test/logic 'Logic(TwoPhase|Newer|Level17|Interleaved)?|Files|PostGIS' >"$log" 2>&1 || status=FAIL
play test/manual 'Examples|Tutorials' >>"$log" 2>&1 || status=FAIL
diff --old-line-format='listed, but equal: %L' --new-line-format='differs: %L' --unchanged-line-format= \
	<(listed) <(awk '$1 == "DIFFERS" { print $3 }' "$log" | sort) || status=FAIL
echo "$status $release: $(grep -ac '^ \+--- PASS' "$log") files, $(grep -ac ^DIFFERS "$log") differences; see $log"
[ $status = ok ]
