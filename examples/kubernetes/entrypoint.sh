#!/usr/bin/env bash
# Starts a node in a container; the arguments are further flags of datapunk start. docs/guide/containers.md lists the variables.
set -euo pipefail
data=${DATAPUNK_DATA:-/var/lib/datapunk/data}
start=(datapunk start --data "$data" --listen "${DATAPUNK_LISTEN:-*:5432}" "$@")
if [ -n "${DATAPUNK_PASSWORD_FILE:-}" ]; then start+=(--password-file "$DATAPUNK_PASSWORD_FILE"); fi
if [ -z "${DATAPUNK_PEERS:-}" ]; then exec "${start[@]}"; fi

refuse() { echo "entrypoint: $1" >&2; exit 2; }
self=${DATAPUNK_ADVERTISE:-} address='[A-Za-z0-9._-]+:[0-9]+'
[[ $self =~ ^$address$ ]] || refuse "DATAPUNK_ADVERTISE must be this node's HOST:PORT"
[[ $DATAPUNK_PEERS =~ ^$address(,$address)*$ ]] || refuse "DATAPUNK_PEERS must be HOST:PORT,HOST:PORT,... without spaces"
for flag; do
  if [[ $flag =~ ^--?data(=|$) ]]; then refuse "use DATAPUNK_DATA instead of --data"; fi
done
IFS=, read -ra peers <<<"$DATAPUNK_PEERS"
start+=(-c "datapunk.advertise=$self")
if [ -e "$data/cluster/authority.key" ]; then exec "${start[@]}" --no-create; fi

password=${DATAPUNK_PASSWORD:-}
if [ -n "${DATAPUNK_PASSWORD_FILE:-}" ]; then password=$(<"$DATAPUNK_PASSWORD_FILE"); fi
client() { PGPASSWORD=$password timeout 60 datapunk "$@"; }
url() { echo "postgres://postgres@$1/postgres?sslmode=require&channel_binding=require"; }
listens() { timeout 5 bash -c ': <"/dev/tcp/$1/$2"' - "${1%:*}" "${1##*:}" 2>/dev/null; }

# A database outside a cluster founds one when a peer asks it for a token.
if [ -e "$data/FORMAT" ]; then
  [ "$self" = "${peers[0]}" ] || refuse "$data has a database of no cluster, which only the first peer may have"
  for peer in "${peers[@]:1}"; do
    if listens "$peer" && client sql "$(url "$peer")" </dev/null >/dev/null; then
      refuse "$data has a database of no cluster, but $peer runs another"
    fi
  done
  exec "${start[@]}" # --no-create would keep an earlier cluster from fencing it
fi

# forget removes the member that had this address before its volume was lost. Raft needs a new identity for an empty directory.
forget() { # URL
  local answer member="SELECT FROM pg_datapunk.nodes WHERE address = '$self'"
  local check="IF EXISTS ($member AND state = 'ready') THEN RAISE 'a member still runs at $self'; END IF"
  local remove="IF EXISTS ($member) THEN CALL pg_datapunk.remove_node('$self'); END IF"
  answer=$(client sql "$1" <<<"DO \$\$ BEGIN $check; $remove; END \$\$;") || return
  grep -qx DO <<<"$answer" || { echo "$answer" >&2; return 1; }
}

trap 'exit 143' TERM INT # process 1 has no default handlers
alone=true # until any peer has listened, even once
while true; do
  for peer in "${peers[@]}"; do
    if [ "$peer" = "$self" ] || ! listens "$peer"; then continue; fi
    alone=false url=$(url "$peer")
    if forget "$url" && token=$(client token --url "$url" --valid '10 minutes'); then
      DATAPUNK_TOKEN=$token exec "${start[@]}" --join "$peer"
    fi
  done
  # Silent peers may still have the data, so only the operator can say that the cluster is new.
  if $alone && [ "$self" = "${peers[0]}" ] && [ "${DATAPUNK_BOOTSTRAP:-}" = true ]; then exec "${start[@]}"; fi
  echo "entrypoint: waiting for a peer to join; the first node of a new cluster needs DATAPUNK_BOOTSTRAP=true" >&2
  sleep 2
done
