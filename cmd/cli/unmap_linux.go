package cli

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// unmapStartupPages takes the executable's read-only pages out of the resident set. The initializers of libraries touch many that an
// idle node never needs again. They stay in the page cache, from which the kernel maps them again on use, and reclaims them first.
func unmapStartupPages() {
	path, _ := os.Executable()
	smaps, _ := os.ReadFile("/proc/self/smaps") // without these there is nothing to do
	for _, p := range cleanMappings(string(smaps), path) {
		_, _, _ = unix.Syscall(unix.SYS_MADVISE, p.start, p.end-p.start, unix.MADV_DONTNEED)
	}
}

// cleanMappings returns the read-only mappings of a file that have no private pages, which relocations and breakpoints create.
func cleanMappings(smaps, path string) (clean []part) {
	var p part
	candidate := false
	for line := range strings.Lines(smaps) {
		switch f := strings.Fields(line); {
		case len(f) < 2:
		case !strings.HasSuffix(f[0], ":"):
			_, err := fmt.Sscanf(f[0], "%x-%x", &p.start, &p.end)
			candidate = err == nil && path != "" && strings.HasPrefix(f[1], "r-") && strings.HasSuffix(line, " "+path+"\n")
		case f[0] == "Anonymous:":
			candidate = candidate && f[1] == "0"
		case f[0] == "Swap:" && f[1] == "0" && candidate: // follows Anonymous
			clean = append(clean, p)
		}
	}
	return clean
}
