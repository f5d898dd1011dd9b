#!/usr/bin/env bash
# Starts a node in a container; the arguments are further flags of datapunk start. docs/guide/containers.md lists the variables.
set -euo pipefail
data=${DATAPUNK_DATA:-/var/lib/datapunk/data}
start=(datapunk start --data "$data" --listen "${DATAPUNK_LISTEN:-*:5432}" "$@")
if [ -n "${DATAPUNK_PASSWORD_FILE:-}" ]; then start+=(--password-file "$DATAPUNK_PASSWORD_FILE"); fi
if [ -z "${DATAPUNK_PEERS:-}" ]; then exec "${start[@]}"; fi

self=${DATAPUNK_ADVERTISE:-}
if ! [[ $self =~ ^[A-Za-z0-9.-]+:[0-9]+$ ]]; then
  echo "entrypoint: DATAPUNK_ADVERTISE must be this node's HOST:PORT" >&2
  exit 2
fi
start+=(-c "datapunk.advertise=$self")
if [ -e "$data/FORMAT" ] || [ -e "$data/cluster/authority.key" ]; then exec "${start[@]}" --no-create; fi

password=${DATAPUNK_PASSWORD:-}
if [ -n "${DATAPUNK_PASSWORD_FILE:-}" ]; then password=$(<"$DATAPUNK_PASSWORD_FILE"); fi
client() { PGPASSWORD=$password timeout 60 datapunk "$@"; }
listens() { timeout 5 bash -c ': <"/dev/tcp/$1/$2"' - "${1%:*}" "${1##*:}" 2>/dev/null; }

# forget removes the member that had this address before its volume was lost. Raft needs a new identity for an empty directory.
forget() { # URL
  local answer
  answer=$(client sql "$1" <<<"DO \$\$ BEGIN IF EXISTS (SELECT FROM pg_datapunk.nodes WHERE address = '$self')
    THEN CALL pg_datapunk.remove_node('$self'); END IF; END \$\$;") || return
  grep -qx DO <<<"$answer" || { echo "$answer" >&2; return 1; }
}

trap 'exit 143' TERM INT # process 1 has no default handlers
IFS=, read -ra peers <<<"$DATAPUNK_PEERS"
while true; do
  alone=true
  for peer in "${peers[@]}"; do
    if [ "$peer" = "$self" ] || ! listens "$peer"; then continue; fi
    alone=false url="postgres://postgres@$peer/postgres?sslmode=require&channel_binding=require"
    if forget "$url" && token=$(client token --url "$url" --valid '10 minutes'); then
      DATAPUNK_TOKEN=$token exec "${start[@]}" --join "$peer"
    fi
  done
  # Silent peers may still have the data, so only the operator can say that the cluster is new.
  if $alone && [ "$self" = "${peers[0]}" ] && [ "${DATAPUNK_BOOTSTRAP:-}" = true ]; then exec "${start[@]}"; fi
  echo "entrypoint: waiting for a peer to join; the first node of a new cluster needs DATAPUNK_BOOTSTRAP=true" >&2
  sleep 2
done
