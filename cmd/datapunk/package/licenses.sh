#!/usr/bin/env bash
# licenses.sh: prints Datapunk's licence and the third-party notices, which must accompany a binary.
set -euo pipefail
cd "$(dirname "$0")/../../.."
cat LICENSE THIRD_PARTY_NOTICES
