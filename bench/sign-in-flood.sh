#!/usr/bin/env bash
# Measures pgbench's throughput alone and during a flood of sign-ins with wrong passwords, each for another account. The limits for one
# client address are lifted, as if the flood came from many. Run it on an idle machine; the flood's client uses some of its CPU.
# DURATION is the seconds of each run, CLIENTS pgbench's connections, FLOOD the concurrent requests, and RATE their number per second.
set -euo pipefail
cd "$(dirname "$0")/.."
dir=$(mktemp -d) port=${PORT:-5669} duration=${DURATION:-15} flood=${FLOOD:-200} rate=${RATE:-500}
"${DATAPUNK:-bin/datapunk}" start --data "$dir/data" --listen "127.0.0.1:$port" --socket '' -c datapunk.http_rate_limit=100000 2>"$dir/log" &
node=$!
trap 'kill $node; wait $node; rm -rf "$dir"' EXIT
export PGHOST=127.0.0.1 PGPORT=$port PGUSER=postgres
for _ in $(seq 200); do pg_isready -q && break; sleep 0.1; done
pgbench -iq -s 2 2>/dev/null
key=$(psql -XAtqc 'SET client_min_messages = warning' -c 'SELECT anon_key FROM datapunk.prepare_app()')
psql -Xqc 'SELECT datapunk.configure_auth(address_limit => 1000000)' >/dev/null

# attack sends requests for the length of a run, and prints how many got each status.
attack() {
  node -e '
const [port, key, seconds, flood, rate] = process.argv.slice(1), statuses = {}, agent = new http.Agent({keepAlive: true})
let open = 0, sent = 0
const send = () => http.request({port, agent, host: "127.0.0.1", method: "POST", path: "/auth/v1/token?grant_type=password", headers: {apikey: key}},
  response => response.resume().on("end", () => { open--; statuses[response.statusCode] = (statuses[response.statusCode] ?? 0) + 1 }))
  .end(JSON.stringify({email: `${process.pid}-${sent++}@example.com`, password: "a wrong guess"}))
setInterval(() => { for (let i = 0; i < rate / 20 && open < flood; i++, open++) send() }, 50)
setTimeout(() => { console.log(`${statuses[400] ?? 0} hashed, ${statuses[429] ?? 0} refused`); process.exit() }, seconds * 1000)' "$port" "$key" "$duration" "$flood" "$rate"
}
tps() { pgbench -n -M prepared -b "$1" -c "${CLIENTS:-4}" -T "$duration" | awk '/^tps/ { print int($3) }'; }

for script in select-only tpcb-like; do
  alone=$(tps $script)
  attack >"$dir/flood" &
  flooded=$(tps $script)
  wait $!
  echo "$script: $alone tps alone, $flooded during the flood ($((100 * flooded / alone)) %); sign-ins: $(cat "$dir/flood")"
  sleep 3 # for the queue of hashes to drain
done
