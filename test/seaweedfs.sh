#!/usr/bin/env bash
# Runs a command beside a scratch SeaweedFS. The command gets the AWS variables, a bucket in TIER_LOCATION and the server's process
# in TIER_PID. The server takes eight ports from S3_PORT (5470).
set -euo pipefail
. "$(dirname "$0")/install.sh"
weed=$(conda seaweedfs seaweedfs)/weed
port=${S3_PORT:-5470} dir=$(mktemp -d) ports=()
export AWS_ENDPOINT_URL_S3=http://127.0.0.1:$port AWS_REGION=us-east-1 AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=scratch AWS_SESSION_TOKEN=
for flag in {s3,master,volume,filer}.port{,.grpc}; do ports+=("-$flag=$((port++))"); done
(cd "$dir" && exec "$weed" -logdir=. server -dir=. -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false -master.volumeSizeLimitMB=1024 \
  -volume.max=50 -s3 -s3.port.iceberg=0 "${ports[@]}" >log 2>&1) &
export TIER_PID=$! TIER_LOCATION=s3://tiers
disown
trap 'kill -9 $TIER_PID; rm -rf "$dir"' EXIT
put() { curl -sf -m 20 --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 -u test:scratch -X PUT "$AWS_ENDPOINT_URL_S3/$1" "${@:2}" >/dev/null; }
# The bucket can be created, and one object stored, before the volumes are ready.
store() { put "tiers/$1" --data-binary ready -H 'Content-Type: text/plain' -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD'; }
until put tiers; store first && store second; do
  [ $SECONDS -lt 300 ] && kill -0 $TIER_PID || { tail "$dir/log"; exit 1; }
  sleep 0.2
done
"$@"
