#!/usr/bin/env bash
# vulncheck.sh [FLAG...]: fails if the server calls code with a known vulnerability. Needs the Go vulnerability database; -db URL names
# a mirror. The flags are those of govulncheck.
set -euo pipefail
cd "$(dirname "$0")/.."
exec go run golang.org/x/vuln/cmd/govulncheck@v1.10.0 "$@" ./cmd/datapunk
