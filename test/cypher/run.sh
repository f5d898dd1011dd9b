#!/usr/bin/env bash
# Runs Apache AGE's regression files and the openCypher TCK against a node, and prints the shares that pass. The differences go to
# bin/cypher-*.log. AGE and OPENCYPHER are checkouts of apache/age and opencypher/openCypher; without them they are cloned.
set -euo pipefail
cd "$(dirname "$0")/../.."
dir=$(mktemp -d) port=${PORT:-5674}
"${DATAPUNK:-bin/datapunk}" start --data "$dir/data" --listen "127.0.0.1:$port" 2>"$dir/log" &
node=$!
trap 'kill $node; wait $node; rm -rf "$dir"' EXIT
checkout() { # REPOSITORY COMMIT
  git clone -q --filter=blob:none "https://github.com/$1" "$dir/$1" && git -C "$dir/$1" checkout -q "$2" && echo "$dir/$1"
}
AGE=${AGE:-$(checkout apache/age 4d9b250663424ad9c5e2405f6e2d821182eaaef4)}
OPENCYPHER=${OPENCYPHER:-$(checkout opencypher/openCypher 677cbafabb8c3c5eed458fd3b1ec0daec8d67d23)}
export PGHOST=127.0.0.1 PGPORT=$port PGUSER=postgres PGOPTIONS='-c statement_timeout=10s -c synchronous_commit=off'
for _ in $(seq 200); do pg_isready -q && break; sleep 0.1; done
psql -Xqc 'CREATE DATABASE contrib_regression'
export PGDATABASE=contrib_regression
psql -Xqc 'CREATE EXTENSION age'
mkdir -p bin
python3 test/cypher/tck.py "$OPENCYPHER/tck" bin/cypher-tck.log
python3 test/cypher/regress.py "$AGE/regress" bin/cypher-age.log
