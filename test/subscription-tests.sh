#!/usr/bin/env bash
# Plays PostgreSQL 15's own tests of subscriptions, unchanged, with nodes as publishers and subscribers.
#   TESTS     the directory src/test/subscription of PostgreSQL's source
#   ONLY      parts of the names of the files to play, as "001 partition"
#   BIN       the node's binary (bin/datapunk)
#   LIMIT     seconds for each file (300)
#   POSTGRES  a pattern: servers whose names match it are PostgreSQL's, as ^pub or ^sub; with . the player itself is tried
# It needs the packages postgresql-15 and libipc-run-perl. What may fail stands in subscription/known.tsv.
set -euo pipefail
cd "$(dirname "$0")/.."
[ -d "${TESTS:-}/t" ] || { echo "TESTS has to name the directory src/test/subscription of PostgreSQL 15's source"; exit 2; }
perl -MIPC::Run -e '' 2>/dev/null || { echo "Perl's IPC::Run is needed: apt-get install libipc-run-perl"; exit 2; }
pg=/usr/lib/postgresql/15
dir=$(mktemp -d)
cp -r "$TESTS/t" test/subscription/* "$dir"
cp "${BIN:-bin/datapunk}" "$dir/datapunk"
as=()
if [ "$(id -u)" = 0 ]; then as=(runuser -u postgres --); chown -R postgres "$dir"; fi
cd "$dir"
if "${as[@]}" env PATH="$dir:$pg/bin:$PATH" PERL5LIB="$dir:$pg/lib/pgxs/src/test/perl" PG_REGRESS="$pg/lib/pgxs/src/test/regress/pg_regress" \
  TESTDIR="$dir" TMPDIR="$dir" PG_TEST_TIMEOUT_DEFAULT=30 with_icu=yes perl play.pl; then
  rm -rf "$dir"
else
  rm -rf "$dir/datapunk" "$dir"/tmp_check/t_*
  echo "the logs are in $dir/tmp_check/log"
  exit 1
fi
