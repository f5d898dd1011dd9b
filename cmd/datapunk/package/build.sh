#!/usr/bin/env bash
# build.sh [BINARY]: makes a tarball and, if dpkg-deb is installed, a Debian package in bin/, and lists them in bin/SHA256SUMS. Unless it
# is given a binary, it builds a stripped, static one with profile-guided optimization. TAGS leaves out areas. ARCH is amd64 or arm64;
# without it, x86-64 Linux packages both if it has the tools.
set -euo pipefail
umask 022
prebuilt=${1:+$(realpath "$1")}
cd "$(dirname "$0")/../../.."
here=cmd/datapunk/package
os=$(go env GOOS) host=$(go env GOHOSTARCH)
arch=${ARCH:-$(go env GOARCH)}
[ "$os" = linux ] || { echo "packages are made on Linux: use make build" >&2; exit 1; }
case $arch in
amd64) processor=x86_64 ;;
arm64) processor=aarch64 ;;
*) [ "$arch" = "$host" ] || { echo "ARCH must be amd64 or arm64" >&2; exit 1; } ;;
esac

# can_cross PROCESSOR ARCH: there is a compiler, and an emulator to ask the binary for its version and completions.
can_cross() {
	command -v "$1-linux-gnu-gcc" >/dev/null && command -v "qemu-$1" >/dev/null && return
	echo "no $2 packages: apt-get install gcc-${1/_/-}-linux-gnu libc6-dev-$2-cross qemu-user" >&2
	return 1
}
if [ -z "${ARCH:-}$prebuilt" ] && [ "$arch" = amd64 ] && can_cross aarch64 arm64; then
	ARCH=arm64 "$here/build.sh"
fi
emulator=()
if [ "$arch" != "$host" ]; then
	can_cross "$processor" "$arch"
	emulator=("qemu-$processor" -L "/usr/$processor-linux-gnu")
	export GOARCH=$arch CC=$processor-linux-gnu-gcc CGO_ENABLED=1
fi
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

if [ -n "$prebuilt" ]; then
	install -m 755 "$prebuilt" "$work/datapunk"
else
	echo "Building the release binary for $arch: about 10 minutes on two cores the first time." >&2
	commit=$(git describe --always --dirty --abbrev=9 --exclude='*' 2>/dev/null || true)
	tags=netgo,osusergo${TAGS:+,${TAGS// /,}}
	unfused=("-gcflags=all=-dwarf=false -d=fmahash=qn") # as in the Makefile
	[ "$arch $(go env GOAMD64)" != "amd64 v1" ] || unfused=()
	GOGC=400 "${GO:-go}" build "${unfused[@]}" -trimpath -pgo=cmd/datapunk/cpu.pprof -tags "$tags" \
		-ldflags "-s -extldflags=-static -X datapunk/cmd/cli.commit=$commit" -o "$work/datapunk" ./cmd/datapunk
fi
case $arch/$(od -An -j18 -N1 -tx1 "$work/datapunk") in # the processor in the ELF header
amd64/*b7 | arm64/*3e) echo "the binary is not for $arch: set ARCH" >&2 && exit 1 ;;
esac
size=$(wc -c <"$work/datapunk")
echo "The binary has $size bytes." >&2
# VERSION+TIME.COMMIT: a later commit is a later version.
version=$("${emulator[@]}" "$work/datapunk" version | awk 'NR == 1 {print $2}')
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
	"${emulator[@]}" "$work/datapunk" completion "$shell" >"$work/completion/datapunk.$shell"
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

# write_sums lists the packages of this version, of every architecture.
write_sums() (cd bin && shopt -s nullglob && sha256sum datapunk-"$version"-*.tar.gz datapunk_"$version"_*.deb >SHA256SUMS)
write_sums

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
Architecture: $arch
Maintainer: ${DEBFULLNAME:-$(git config user.name || id -un)} <${DEBEMAIL:-$(git config user.email || echo "$(id -un)@localhost")}>
Installed-Size: $(du -sk "$root" | cut -f1)
Depends: ca-certificates, passwd
Suggests: postgresql-client, bash-completion
Section: database
Priority: optional
Description: PostgreSQL-compatible database in one binary
 It speaks PostgreSQL's protocol and SQL: psql, drivers, ORMs and tools work
 unchanged. It runs as a service, with its settings in /etc/datapunk.
CONTROL
deb=bin/datapunk_${version}_$arch.deb
dpkg-deb --root-owner-group -Zgzip --build "$root" "$deb" >/dev/null
echo "$deb"
write_sums
