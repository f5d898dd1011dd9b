#!/usr/bin/env bash
# build.sh: makes a tarball and, where dpkg-deb is there, a Debian package in bin/. The binary needs no library of the system's.
set -euo pipefail
cd "$(dirname "$0")/../../.."
here=cmd/datapunk/package
os=$(go env GOOS) arch=$(go env GOARCH)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

go build -trimpath -pgo=cmd/datapunk/cpu.pprof -tags netgo,osusergo -ldflags=-extldflags=-static -o "$work/datapunk" ./cmd/datapunk
# 0.1+20261224.c5bf48c: a later commit is a later version.
version=$("$work/datapunk" version | cut -d' ' -f2)
if stamp=$(git log -1 --date=format:%Y%m%d%H%M --format=%cd.%h 2>/dev/null); then version+=+$stamp; fi
{ "$here/licenses.sh"; echo; cat ext/console/dist/licences.txt; } >"$work/LICENSES"

name=datapunk-$version-$os-$arch
mkdir -p bin "$work/$name"
cp "$work/datapunk" "$work/LICENSES" README.md "$here"/{postgresql.conf,pg_hba.conf,datapunk.service,datapunk.socket,datapunk.default} "$work/$name"
cp -r ext/metrics/dashboards "$work/$name"
tar -C "$work" --owner=0 --group=0 -czf "bin/$name.tar.gz" "$name"
echo "bin/$name.tar.gz"

if ! command -v dpkg-deb >/dev/null; then
	echo "no Debian package: dpkg-deb is not there" >&2
	exit 0
fi
root=$work/root
install -D -m 755 "$work/datapunk" "$root/usr/bin/datapunk"
install -D -m 644 "$work/LICENSES" "$root/usr/share/doc/datapunk/copyright"
install -D -m 644 -t "$root/lib/systemd/system" "$here"/datapunk.{service,socket}
install -D -m 755 "$here/datapunk.init" "$root/etc/init.d/datapunk"
install -D -m 644 -t "$root/etc/datapunk" "$here"/{postgresql.conf,pg_hba.conf}
install -D -m 644 -t "$root/usr/share/datapunk/dashboards" ext/metrics/dashboards/*
install -D -m 600 "$here/datapunk.default" "$root/etc/default/datapunk"
install -D -m 755 -t "$root/DEBIAN" "$here"/{postinst,prerm,postrm}
(cd "$root" && find etc -type f -printf '/%p\n') >"$root/DEBIAN/conffiles"
cat >"$root/DEBIAN/control" <<CONTROL
Package: datapunk
Version: $version
Architecture: $(dpkg-architecture -qDEB_HOST_ARCH 2>/dev/null || dpkg --print-architecture)
Maintainer: ${DEBFULLNAME:-$(git config user.name || id -un)} <${DEBEMAIL:-$(git config user.email || echo "$(id -un)@localhost")}>
Installed-Size: $(du -sk "$root" | cut -f1)
Depends: ca-certificates, passwd
Suggests: postgresql-client
Section: database
Priority: optional
Description: PostgreSQL-compatible database in one binary
 It speaks PostgreSQL's protocol and SQL: psql, drivers, ORMs and tools work
 unchanged. It runs as a service, with its settings in /etc/datapunk.
CONTROL
deb=bin/datapunk_${version}_$(dpkg --print-architecture).deb
dpkg-deb --root-owner-group -Zgzip --build "$root" "$deb" >/dev/null
echo "$deb"
