package platform

import (
	"bufio"
	"bytes"
	"context"
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

const (
	hugePage  = 2 << 20
	largeNode = 256 << 20 // of addresses; a smaller node keeps small pages, which go back one by one
	largePart = 16 << 20  // more than a thread's stack
	growEvery = time.Second
)

// UseHugePages asks for huge pages under large pieces of memory, the heap and memtables, while they grow. A
// row that is looked up at random costs a walk through the page tables besides its cache miss, in a virtual machine
// one through two of them. Linux gives huge pages only to those who ask, unless told otherwise, and neither Go's
// runtime nor malloc does. TPC-C needs a tenth less processor time with them.
func UseHugePages(ctx context.Context) {
	tick := time.NewTicker(growEvery)
	defer tick.Stop()
	known := map[uintptr]uintptr{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		maps, err := os.ReadFile("/proc/self/maps")
		if err != nil {
			return
		}
		parts, size := memory(maps)
		if size < largeNode {
			continue
		}
		now := make(map[uintptr]uintptr, len(parts))
		for _, p := range parts {
			from, to := (p.start+hugePage-1)&^(hugePage-1), p.end&^(hugePage-1)
			// The kernel may refuse: it has none, or (of those in use already, which COLLAPSE puts
			// together) it is older than 6.1. What was put together once may go back.
			_, _, _ = unix.Syscall(unix.SYS_MADVISE, from, to-from, unix.MADV_HUGEPAGE)
			if from = max(from, known[p.start]); from < to {
				_, _, _ = unix.Syscall(unix.SYS_MADVISE, from, to-from, unix.MADV_COLLAPSE)
			}
			now[p.start] = to
		}
		known = now
	}
}

type part struct{ start, end uintptr }

// memory finds the large pieces of writable memory without a file in the lines of /proc/PID/maps, and their
// size. The kernel lists neighbours apart whose flags differ.
func memory(maps []byte) (parts []part, size uintptr) {
	var p part
	end := func() {
		if p.end-p.start >= largePart {
			parts, size = append(parts, p), size+p.end-p.start
		}
	}
	lines := bufio.NewScanner(bytes.NewReader(maps))
	for lines.Scan() {
		f := bytes.Fields(lines.Bytes())
		if len(f) != 5 && string(f[len(f)-1]) != "[heap]" || string(f[1]) != "rw-p" {
			continue
		}
		low, high, _ := bytes.Cut(f[0], []byte("-"))
		from, err := strconv.ParseUint(string(low), 16, 64)
		to, err2 := strconv.ParseUint(string(high), 16, 64)
		switch {
		case err != nil || err2 != nil:
		case uintptr(from) == p.end:
			p.end = uintptr(to)
		default:
			end()
			p = part{uintptr(from), uintptr(to)}
		}
	}
	end()
	return parts, size
}
