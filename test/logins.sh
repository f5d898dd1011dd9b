#!/usr/bin/env bash
# Runs the tests of authentication, including those with slapd, krb5-kdc, oidc-provider, psql, JDBC and libpq 18.
set -euo pipefail
cd "$(dirname "$0")/.."
. test/install.sh
DEBIAN_FRONTEND=noninteractive debian slapd krb5-kdc krb5-admin-server krb5-user postgresql-client-15 default-jdk-headless libpostgresql-jdbc-java
libpq=$(conda libpq18 libpq=18)
oidc=${libpq%/*/bin}/oidc
[ -d "$oidc/node_modules/oidc-provider" ] || npm install --silent --prefix "$oidc" oidc-provider@9
NODE_PATH=$oidc/node_modules PATH=$PATH:/usr/sbin LIBPQ18=${libpq%/bin} DATAPUNK_PEERS=1 go test -count=1 ./test/logins "$@"
