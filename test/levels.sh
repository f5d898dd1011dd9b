#!/usr/bin/env bash
# Runs psql, pg_dump and pg_restore of PostgreSQL 15, 17 and 18 against each compatibility level that they accept, and compares their
# output with that for a real server of the level. Then verifies testdata/level17, level18 and newer on PostgreSQL 17 and 18.
# FILES are the SQL scripts that fill the database, such as an application's migrations.
set -euo pipefail
cd "$(dirname "$0")/.."
. test/install.sh
debian postgresql-15
bin[15]=/usr/lib/postgresql/15/bin
for v in 17 18; do bin[v]=$(conda pg$v postgresql=$v); done
. bench/servers.sh
trap 'for v in 17 18; do "${as[@]}" "${bin[v]}/pg_ctl" -D "$dir/$v" -m immediate stop >/dev/null 2>&1 || true; done; stop' EXIT
port=([15]=5491 [17]=5497 [18]=5498)
for v in 17 18; do
  "${as[@]}" "${bin[v]}/initdb" -D "$dir/$v" -U postgres -A trust --locale=C.UTF-8 -E UTF8 >/dev/null
  "${as[@]}" "${bin[v]}/pg_ctl" -D "$dir/$v" -w -l "$dir/$v.log" -o "-p ${port[v]} -k $dir -c listen_addresses=" start >/dev/null
done
export PGHOST=$dir PGUSER=postgres
failed=0

create() { # PORT DATABASE
  sql "$1" -c "CREATE DATABASE $2"
  [ "$1" != 5492 ] || sql 5492 -c "ALTER DATABASE $2 SET datapunk.compatibility = $level"
}
dump() { "${bin[client]}/pg_dump" -p "$1" -d "$2" | grep -vE '^(\\(un)?restrict|-- Dumped)'; }
describe() {
  printf '\\%s\n' {d,dp,df,dT,dD,dX}' public.*' 'dn+ public' ddp dRp | "${bin[client]}/psql" -X -v ON_ERROR_STOP=1 -p "$1" -d "$2"
}
# The archive is restored without errors only if the server knows the client's settings, so PostgreSQL 15 may complain.
restored() {
  create "$1" "$2_$client"
  "${bin[client]}/pg_dump" -Fc -p "$1" -d "$2" -f "$dir/archive"
  "${bin[client]}/pg_restore" -j 2 -p "$1" -d "$2_$client" "$dir/archive" 2>"$dir/errors" || [ "$1" = 5491 ] || cat "$dir/errors"
  dump "$1" "$2_$client"
}
compare() {
  "$1" "${port[level]}" "at$level" >"$dir/want"
  "$1" 5492 "at$level" >"$dir/got"
  if diff "$dir/want" "$dir/got"; then echo -n 'ok  '; else echo -n FAIL; failed=1; fi
  echo " level $level, client $client: $1 ($(wc -l <"$dir/got") lines)"
}

for level in 15 17 18; do
  for p in "${port[level]}" 5492; do
    create "$p" at$level
    for file in ${FILES:-test/levels.sql $([ $level -lt 18 ] || echo test/levels18.sql)}; do sql "$p" -d at$level -f "$file" >/dev/null; done
  done
  for client in 15 17 18; do
    compare describe
    [ $client -lt $level ] || { compare dump; compare restored; }
  done
done
go test ./test/logic -count=1 -run TestLogicLevel17 -args -oracle "postgres://postgres@/postgres?host=$dir&port=${port[17]}"
go test ./test/logic -count=1 -run 'TestLogicLevel18|TestLogicNewer' -args -oracle "postgres://postgres@/postgres?host=$dir&port=${port[18]}"
exit $failed
