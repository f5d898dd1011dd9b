#!/usr/bin/env bash
# apidiff.sh: fails if the public Go packages of docs/guide/embedding.md have changed incompatibly since the last release
# in test/releases.txt. test/apidiff/accepted.txt lists the exceptions. Needs the repository's history.
set -euo pipefail
cd "$(dirname "$0")/.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
read -r release commit < <(tail -n1 test/releases.txt)
mkdir "$work/old"
git archive "$commit" -- . ':!*testdata/*' ':!*_test.go' | tar -xC "$work/old"
go run -C test/apidiff . "$PWD" "$work/old" | sort >"$work/changes"
grep '^[^#]' test/apidiff/accepted.txt >"$work/accepted"
if grep -vEf "$work/accepted" "$work/changes"; then
	echo "these changes break programs for release $release"
	exit 1
fi
echo "ok: no incompatible change, apart from $(wc -l <"$work/changes") accepted ones"
