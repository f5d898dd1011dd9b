#!/usr/bin/env bash
# Runs the tests of storage-js against /storage/v1, and fails if fewer pass than docs/reference/maturity.md says. Needs Node.js.
# SOURCE is a checkout of supabase/storage-js; without it one is cloned.
set -euo pipefail
cd "$(dirname "$0")/.."
dir=$(mktemp -d) port=${PORT:-5665}
"${DATAPUNK:-bin/datapunk}" start --data "$dir/data" --listen "127.0.0.1:$port" --socket '' -c datapunk.http_rate_limit=10000 2>"$dir/log" &
node=$!
trap 'kill $node; wait $node; rm -rf "$dir"' EXIT
git clone -q "${SOURCE:-https://github.com/supabase/storage-js}" "$dir/source"
cd "$dir/source"
git checkout -q 2f11d55ac66ea474888074a796e6acc1fa31a7b8
if [ -d "${SOURCE:-.}/node_modules" ]; then ln -s "$SOURCE/node_modules" .; else npm ci --silent --ignore-scripts; fi

export PGHOST=127.0.0.1 PGPORT=$port PGUSER=postgres
for _ in $(seq 200); do pg_isready -q && break; sleep 0.1; done
# The users of its fixture have the columns of an old auth.users, and no test needs them.
sed -n '/^-- insert buckets/,$p' infra/postgres/dummy-data.sql >fixture.sql
psql -Xq -v ON_ERROR_STOP=1 -c 'SELECT FROM datapunk.prepare_app()' -f fixture.sql -c "SELECT datapunk.set_jwt_secret('$(openssl rand -hex 32)')" >/dev/null
token=$(psql -XAtc "SELECT datapunk.sign_jwt('{\"role\": \"authenticated\", \"sub\": \"317eadce-631a-4429-a0bb-f19a7a517b4a\"}')")
sed -i -E "s|http://localhost:8000|http://127.0.0.1:$port|; s|'eyJ[^']*'|'$token'|" test/*.test.ts

# Out of scope are the three tests that need image transformation. isolatedModules skips the checks of types.
npx jest --runInBand --ci --coverage=false --globals '{"ts-jest": {"isolatedModules": true}}' --json --outputFile result.json \
  -t '^(?!.*(sign url with transform options|will download an authenticated transformed file|will get a signed transformed image))' || true
node -e '
const {numPassedTests: passed, numFailedTests: failed, numRuntimeErrorTestSuites: broken, testResults: files} = require("./result.json")
const served = files.filter(file => /storage(Api|FileApi|FileApiNode)\.test/.test(file.name)).flatMap(file => file.assertionResults)
console.log(`passed: ${passed} of ${passed + failed}, of which ${served.filter(test => test.status == "passed").length} are in the files that call a server`)
process.exit(broken || passed < 134 ? 1 : 0)'
