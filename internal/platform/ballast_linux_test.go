package platform

import (
	"os"
	"runtime"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// TestBallastOnUsedPages allocates the ballast where the heap has held other objects.
func TestBallastOnUsedPages(t *testing.T) {
	const size = 16 << 20
	runtime.KeepAlive(make([]byte, 2*size))
	runtime.GC()
	ballast, pages := Ballast(size), make([]byte, size/os.Getpagesize())
	if _, _, err := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&ballast[0]))&^uintptr(os.Getpagesize()-1), size, uintptr(unsafe.Pointer(&pages[0]))); err != 0 {
		t.Fatal(err)
	}
	resident := 0
	for _, page := range pages {
		resident += int(page & 1)
	}
	if resident > len(pages)/2 { // huge pages may reach into both ends
		t.Errorf("%d of %d pages are resident", resident, len(pages))
	}
	runtime.KeepAlive(ballast)
}
