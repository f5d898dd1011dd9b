#!/usr/bin/env bash
# apidiff.sh: fails if the public Go packages, or the types that they expose, have changed incompatibly since a release in
# test/releases.txt. test/apidiff/accepted.txt lists the exceptions. Needs the repository's history.
set -euo pipefail
cd "$(dirname "$0")/.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
while read -r release commit; do
	mkdir -p "$work/old/$release"
	git archive "$commit" -- . ':!*testdata/*' ':!*_test.go' | tar -xC "$work/old/$release"
done <test/releases.txt
go run -C test/apidiff . "$PWD" "$work"/old/* | sort >"$work/changes"
grep '^[^#]' test/apidiff/accepted.txt >"$work/accepted"
grep -vEf "$work/accepted" "$work/changes" >"$work/breaks" || [ $? = 1 ]
# A new method breaks every implementation of its interface, so no exception covers it.
awk '/: added/ && $1 !~ /^0\.[123]$/' "$work/changes" >>"$work/breaks"
if [ -s "$work/breaks" ]; then
	echo "incompatible changes, by the release that they break:"
	sort -u "$work/breaks"
	exit 1
fi
echo "ok: no incompatible change, apart from $(wc -l <"$work/changes") accepted ones"
