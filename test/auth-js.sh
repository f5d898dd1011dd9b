#!/usr/bin/env bash
# Runs the tests of auth-js against /auth/v1, and fails if fewer pass than docs/reference/maturity.md says. Before that it runs the Go tests
# that need aiosmtpd and oidc-provider. Needs Node.js. SOURCE is a checkout of supabase/auth-js; without it one is cloned.
set -euo pipefail
cd "$(dirname "$0")/.."
. test/install.sh
debian python3-aiosmtpd
oidc=${PEERS:-/var/tmp/datapunk-peers-$(id -u)}/oidc
[ -d "$oidc/node_modules/oidc-provider" ] || npm install --silent --ignore-scripts --prefix "$oidc" oidc-provider@9
NODE_PATH=$oidc/node_modules DATAPUNK_PEERS=1 go test -count=1 -run Peer ./feature/app/auth

dir=$(mktemp -d) port=${PORT:-5667}
"${DATAPUNK:-bin/datapunk}" start --data "$dir/data" --listen "127.0.0.1:$port" --socket '' -c datapunk.http_rate_limit=10000 2>"$dir/log" &
node=$!
/usr/bin/python3 -m aiosmtpd -n -l "127.0.0.1:$((port + 1))" -c aiosmtpd.handlers.Mailbox "$dir/mail" &
smtp=$!
trap 'kill $node $smtp; wait $node; rm -rf "$dir"' EXIT
git clone -q "${SOURCE:-https://github.com/supabase/auth-js}" "$dir/source"
cd "$dir/source"
git checkout -q 25c6b427162b47f9089e0c9d2389d4ee1ca12343
if [ -d "${SOURCE:-.}/node_modules" ]; then ln -s "$SOURCE/node_modules" .; else npm ci --silent --ignore-scripts; fi

# Each of the suite's four servers becomes a database, named after its port, with the options of infra/docker-compose.yml.
export PGHOST=127.0.0.1 PGPORT=$port PGUSER=postgres
for _ in $(seq 200); do pg_isready -q && break; sleep 0.1; done
secret=$(sed -n "s/^export const GOTRUE_JWT_SECRET = '\(.*\)'/\1/p" test/lib/clients.ts)
server() {
  psql -Xqc "CREATE DATABASE p$1"
  psql -Xq -v ON_ERROR_STOP=1 -d "p$1" >/dev/null <<SQL
SET client_min_messages = warning;
SELECT FROM datapunk.prepare_app('http://localhost:9999', 'http://127.0.0.1:$port/db/p$1');
SELECT datapunk.configure_api(anon_role => 'anon', jwt_roles => '{authenticated,service_role,supabase_admin}');
SELECT datapunk.set_jwt_secret('$secret'), datapunk.rotate_signing_key('0', '$2');
SELECT datapunk.configure_auth(min_password_length => 6, address_limit => 10000, $3);
SELECT datapunk.configure_smtp('127.0.0.1', 'admin@example.com', $((port + 1)), 'none');
SQL
}
server 9999 HS256 'confirm_email => true'
server 9998 HS256 'confirm_email => false, anonymous_users => true'
server 9997 HS256 'sign_up => false, email_sign_in => false'
server 9996 RS256 'confirm_email => false'
sed -i -E "s|http://localhost:(\\$\{\w+\})|http://127.0.0.1:$port/db/p\1/auth/v1|" test/lib/clients.ts
sed -i -E "s|url: 'http://localhost:9999'|url: 'http://127.0.0.1:$port/db/p9999/auth/v1'|" test/GoTrueClient.test.ts

# Out of scope are the tests that need phone numbers. One fails, since it expects two servers to share their users.
# isolatedModules skips the checks of types.
phone='resend with phone|verifyOTP fails with empty options|verifyOTP\(\) fails with invalid token|verifyOtp\(\) with non-existent phone'
phone+='|verifyOTP\(\) with invalid phone|signInWithPassword\(\) for phone'
npx jest --config test/jest.config.js --runInBand --ci --forceExit --coverage=false --globals '{"ts-jest": {"isolatedModules": true}}' \
  --json --outputFile "$dir/result.json" -t "^(?!.*($phone))" || true
MAILS=$(find "$dir/mail/new" -type f | wc -l) node -e '
const {numPassedTests: passed, numFailedTests: failed, numRuntimeErrorTestSuites: broken, testResults: files} = require("../result.json")
const served = files.filter(file => /GoTrue(Api|Client)\.test/.test(file.name)).flatMap(file => file.assertionResults)
const count = status => served.filter(test => test.status == status).length
console.log(`passed: ${passed} of ${passed + failed}; in the files that call a server: ${count("passed")} of ${count("passed") + count("failed")}`)
console.log(`out of scope or skipped: ${count("pending")}; mails received: ${process.env.MAILS}`)
process.exit(broken || passed < 310 || process.env.MAILS == 0 ? 1 : 0)'
