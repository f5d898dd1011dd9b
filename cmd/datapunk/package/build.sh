#!/usr/bin/env bash
# build.sh [BINARY]: makes a tarball and, if dpkg-deb is installed, a Debian package in bin/. Unless it is given a binary, it builds
# a stripped, static one with profile-guided optimization. TAGS leaves out areas.
set -euo pipefail
umask 022
prebuilt=${1:+$(realpath "$1")}
cd "$(dirname "$0")/../../.."
here=cmd/datapunk/package
os=$(go env GOOS) arch=$(go env GOARCH)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

if [ -n "$prebuilt" ]; then
	install -m 755 "$prebuilt" "$work/datapunk"
else
	echo "Building the release binary: about 10 minutes on two cores the first time." >&2
	commit=$(git describe --always --dirty --abbrev=9 --exclude='*' 2>/dev/null || true)
	tags=netgo,osusergo${TAGS:+,${TAGS// /,}}
	GOGC=400 "${GO:-go}" build -trimpath -pgo=cmd/datapunk/cpu.pprof -tags "$tags" \
		-ldflags "-s -extldflags=-static -X datapunk/cmd/cli.commit=$commit" -o "$work/datapunk" ./cmd/datapunk
fi
size=$(wc -c <"$work/datapunk")
echo "The binary has $size bytes." >&2
# VERSION+TIME.COMMIT: a later commit is a later version.
version=$("$work/datapunk" version | awk 'NR == 1 {print $2}')
if stamp=$(git log -1 --date=format:%Y%m%d%H%M --format=%cd.%h 2>/dev/null); then version+=+$stamp; fi

# The documentation keeps the repository's layout, so that its links work.
mkdir "$work/doc" "$work/completion"
cp -R ./*.md docs examples LICENSE THIRD_PARTY_NOTICES "$work/doc"
"$here/licenses.sh" >"$work/LICENSES"
{
	getconf GNU_LIBC_VERSION || true
	cat /usr/share/doc/libc6/copyright /usr/share/licenses/glibc/* || true
} 2>/dev/null >"$work/doc/LIBC-NOTICES"
for shell in bash zsh fish; do
	"$work/datapunk" completion "$shell" >"$work/completion/datapunk.$shell"
done
if command -v npm >/dev/null; then
	make -s docs >&2
	cp -R bin/datapunk-manual "$work/doc"
else
	echo "no site of the manual: npm is not there" >&2
fi
chmod -R a+rX "$work/doc"

name=datapunk-$version-$os-$arch
mkdir -p bin "$work/$name"
cp "$work/datapunk" "$work/LICENSES" "$here"/{postgresql.conf,pg_hba.conf,datapunk.service,datapunk.socket,datapunk.default} "$work/$name"
cp -R feature/operate/metrics/dashboards "$work/completion" "$work"/doc/* "$work/$name"
tar -C "$work" --owner=0 --group=0 -czf "bin/$name.tar.gz" "$name"
echo "bin/$name.tar.gz"

if ! command -v dpkg-deb >/dev/null; then
	echo "no Debian package: dpkg-deb is not there" >&2
	exit 0
fi
root=$work/root
install -D -m 755 "$work/datapunk" "$root/usr/bin/datapunk"
install -D -m 644 "$work/LICENSES" "$root/usr/share/doc/datapunk/copyright"
cp -R "$work"/doc/* "$root/usr/share/doc/datapunk"
install -D -m 644 "$work/completion/datapunk.bash" "$root/usr/share/bash-completion/completions/datapunk"
install -D -m 644 "$work/completion/datapunk.zsh" "$root/usr/share/zsh/vendor-completions/_datapunk"
install -D -m 644 "$work/completion/datapunk.fish" "$root/usr/share/fish/vendor_completions.d/datapunk.fish"
install -D -m 644 -t "$root/lib/systemd/system" "$here"/datapunk.{service,socket}
install -D -m 755 "$here/datapunk.init" "$root/etc/init.d/datapunk"
install -D -m 644 -t "$root/etc/datapunk" "$here"/{postgresql.conf,pg_hba.conf}
install -D -m 644 -t "$root/usr/share/datapunk/dashboards" feature/operate/metrics/dashboards/*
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
