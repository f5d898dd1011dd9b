package platform

import (
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Ballast allocates a part of Go's heap that counts for the collector's pace but is not resident. It must not be touched.
func Ballast(bytes int) []byte {
	ballast := make([]byte, bytes)
	// The runtime clears the whole object, and so makes it resident, if any of its pages has been in use before.
	mask := os.Getpagesize() - 1
	pages := ballast[-int(uintptr(unsafe.Pointer(&ballast[0])))&mask:]
	_ = unix.Madvise(pages[:len(pages)&^mask], unix.MADV_DONTNEED) // a refusal only costs the memory
	return ballast
}
