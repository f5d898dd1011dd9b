#!/usr/bin/env bash
# run.sh arm64|musl|macos: checks a platform from Debian on x86-64, and installs what that needs. DATAPUNK is the native binary.
set -euo pipefail
cd "$(dirname "$0")/../.."
. test/install.sh
native=${DATAPUNK:-bin/datapunk} here=test/platforms work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

sql() { "$1" sql --data "$work/$2" -qAt -v ON_ERROR_STOP=1; }

# same_data BINARY TRIPLE: it reads, checks and changes a directory of the native binary, which then checks it too.
same_data() {
	sql "$native" ours <$here/write.sql
	cp -a "$work/ours" "$work/theirs"
	"$1" check "$work/theirs"
	diff <(sql "$native" ours <$here/read.sql || echo "the native binary failed") <(sql "$1" theirs <$here/read.sql | tee "$work/answers")
	grep -x 'indexes|300|300|300|300|300' "$work/answers"
	echo "ok: $(wc -l <"$work/answers") equal answers"
	sql "$1" theirs <<<"DELETE FROM t WHERE id % 3 = 0; INSERT INTO t SELECT * FROM made(301, 400); UPDATE wide SET x = x / 3 WHERE id < 500;
		VACUUM;
		SELECT version() FROM datapunk.health HAVING count(*) FILTER (WHERE detail LIKE '%fuses%') = 0;" | grep -F "on $2,"
	"$native" check "$work/theirs"
}

# logic BINARY: it passes the logic files.
logic() {
	DATAPUNK_REPLAY=current DATAPUNK_TEST_BINARY=$1 go test -vet=off -count=1 -timeout 60m -v -run '^TestLogic$' ./test/logic >"$1.log" ||
		{ grep -vE '^ *(=== |--- PASS)' "$1.log"; return 1; }
	if grep -a -A12 ^DIFFERS "$1.log"; then return 1; fi
	echo "ok: $(grep -ac '^ \+--- PASS' "$1.log") logic files"
}

case $1 in
arm64)
	debian gcc-aarch64-linux-gnu libc6-dev-arm64-cross qemu-user
	export QEMU_LD_PREFIX=/usr/aarch64-linux-gnu
	cross() { GOARCH=arm64 CC=aarch64-linux-gnu-gcc CGO_ENABLED=1 "$@"; }
	cross make -s quick BIN=bin/datapunk-arm64
	(eval "$(cross make -s env)" && cross go test -vet=off -exec qemu-aarch64 ./internal/fmath ./internal/simd/distance)
	printf '#!/bin/sh\nexec qemu-aarch64 %q "$@"\n' "$PWD/bin/datapunk-arm64" >bin/datapunk-qemu && chmod +x bin/datapunk-qemu
	same_data bin/datapunk-qemu aarch64-unknown-linux-gnu
	logic "$PWD/bin/datapunk-qemu"
	;;
musl)
	debian musl-tools
	CC=musl-gcc DATAPUNK_TEST_SLOW=1 go test -vet=off ./sql/parser
	CC=musl-gcc make -s quick BIN=bin/datapunk-musl
	same_data bin/datapunk-musl x86_64-pc-linux-musl
	for depth in 400 5000 300000; do echo "SELECT 1$(printf ' isnull%.0s' $(seq $depth));"; done >"$work/deep.sql"
	echo "SELECT 'survived';" >>"$work/deep.sql"
	bin/datapunk-musl sql --data "$work/theirs" -At <"$work/deep.sql" >"$work/deep" 2>&1 || true
	grep 'stack depth' "$work/deep" && grep -x survived "$work/deep"
	;;
macos) # Linking needs Apple's frameworks, so the packages with C are compiled, and the others' types are checked.
	zig=$(conda zig zig)/zig
	go build -o "$work/typecheck" ./$here/typecheck
	export GOOS=darwin GOARCH=arm64 CGO_ENABLED=1
	"$work/typecheck" ./cmd/datapunk .
	CC="$zig cc -target aarch64-macos" go build ./internal/platform ./sql/parser
	echo "ok: the packages with C compile"
	;;
*) echo "usage: $0 arm64|musl|macos" >&2 && exit 2 ;;
esac
