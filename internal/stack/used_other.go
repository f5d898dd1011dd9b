//go:build !amd64 && !arm64

package stack

// used is not known on other processors.
func used() uintptr { return 0 }

// self is not known either, so that nothing is unwound there.
func self() uintptr { return 0 }
