package platform

/*
#include <libproc.h>
#include <mach/mach.h>
#include <mach/mach_time.h>
#include <pthread.h>

static thread_basic_info_data_t threadUsage(void) {
	thread_basic_info_data_t info = {0};
	mach_msg_type_number_t count = THREAD_BASIC_INFO_COUNT;
	thread_info(pthread_mach_thread_np(pthread_self()), THREAD_BASIC_INFO, (thread_info_t)&info, &count);
	return info;
}

typedef struct {
	int64_t nanoseconds, resident, footprint;
} usage;

static usage processUsage(int pid) {
	struct rusage_info_v2 info;
	mach_timebase_info_data_t tick;
	if (proc_pid_rusage(pid, RUSAGE_INFO_V2, (rusage_info_t *)&info) != 0 || mach_timebase_info(&tick) != 0)
		return (usage){0};
	return (usage){(info.ri_user_time + info.ri_system_time) * tick.numer / tick.denom, info.ri_resident_size, info.ri_phys_footprint};
}
*/
import "C"

import (
	"context"
	"os"
	"os/exec"
	"time"

	"golang.org/x/sys/unix"
)

const libc = ""

// ThreadCPU returns the processor time that this thread has used.
func ThreadCPU() (user, system time.Duration) {
	duration := func(t C.time_value_t) time.Duration {
		return time.Duration(t.seconds)*time.Second + time.Duration(t.microseconds)*time.Microsecond
	}
	info := C.threadUsage()
	return duration(info.user_time), duration(info.system_time)
}

// EndWithThread has a command killed when this process ends, even if the command is in an endless loop. macOS has no signal for that,
// so a shell starts a watcher before it becomes the command. The watcher ends with either process.
func EndWithThread(cmd *exec.Cmd) {
	const script = `(while kill -0 $$; do kill -0 $PPID || kill -9 $$; /bin/sleep 1; done) </dev/null >/dev/null 2>&1 & exec "$@"`
	cmd.Path, cmd.Args = "/bin/sh", append([]string{"sh", "-c", script, "sh", cmd.Path}, cmd.Args[1:]...)
}

// exposeToOOMKiller has nothing to take back here.
func exposeToOOMKiller(int) {}

// Resident returns the bytes of this process that are in memory.
func Resident() int64 { return int64(C.processUsage(C.int(os.Getpid())).resident) }

// ChildUsage returns the processor time of all threads of a child, and its private memory.
func ChildUsage(pid int) (cpu time.Duration, memory int64) {
	usage := C.processUsage(C.int(pid))
	return time.Duration(usage.nanoseconds), int64(usage.footprint)
}

func systemMemory() int64 {
	bytes, _ := unix.SysctlUint64("hw.memsize")
	return int64(bytes)
}

// UseHugePages returns at once, since macOS takes no such advice.
func UseHugePages(context.Context) {}
