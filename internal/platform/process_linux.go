package platform

/*
#include <stdlib.h>
#ifdef __GLIBC__
#define LIBC "gnu"
#else
#define LIBC "musl"
#endif
*/
import "C"

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

const libc = C.LIBC

// ThreadCPU returns the processor time that this thread has used.
func ThreadCPU() (user, system time.Duration) { return usedCPU(unix.RUSAGE_THREAD) }

// EndWithThread has a command killed when the thread that starts it ends, even if the command is in an endless loop.
func EndWithThread(cmd *exec.Cmd) { attributes(cmd).Pdeathsig = unix.SIGKILL }

// exposeToOOMKiller takes back the protection that a child inherits.
func exposeToOOMKiller(pid int) {
	_ = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", pid), []byte("1000"), 0)
}

// The positions of numbers in the files stat, after the command's name, and statm.
const (
	userTicks, systemTicks     = 11, 12
	residentPages, sharedPages = 1, 2
)

// numbersOf returns the numbers of such a file by position. They are zero if it cannot be read.
func numbersOf(file string) func(int) int64 {
	text, _ := os.ReadFile(file)
	list := bytes.Fields(text[bytes.LastIndexByte(text, ')')+1:])
	return func(i int) (n int64) {
		if i < len(list) {
			n, _ = strconv.ParseInt(string(list[i]), 10, 64)
		}
		return n
	}
}

// Resident returns the bytes of this process that are in memory.
func Resident() int64 { return numbersOf("/proc/self/statm")(residentPages) * int64(os.Getpagesize()) }

// ChildUsage returns the processor time of a child's main thread, and the child's anonymous memory.
func ChildUsage(pid int) (cpu time.Duration, memory int64) {
	const tick = 10 * time.Millisecond
	stat, statm := numbersOf(fmt.Sprintf("/proc/%d/task/%[1]d/stat", pid)), numbersOf(fmt.Sprintf("/proc/%d/statm", pid))
	return time.Duration(stat(userTicks)+stat(systemTicks)) * tick, (statm(residentPages) - statm(sharedPages)) * int64(os.Getpagesize())
}

// systemMemory is for systems without /proc/meminfo.
func systemMemory() int64 { return 0 }
