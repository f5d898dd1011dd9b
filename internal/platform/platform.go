// Package platform holds the system calls that the standard library does not make portable. Linux and macOS are supported.
package platform

import "runtime"

// Triple names the processor and the operating system, as PostgreSQL's version() does.
func Triple() string { return triple(runtime.GOARCH, runtime.GOOS, libc) }

func triple(arch, system, libc string) string {
	vendor := "unknown"
	switch arch {
	case "amd64":
		arch, vendor = "x86_64", "pc"
	case "arm64":
		arch = "aarch64"
	}
	if system == "darwin" {
		return arch + "-apple-darwin"
	}
	return arch + "-" + vendor + "-" + system + "-" + libc
}
