package platform

import (
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// ProcessCPU returns the processor time that this process has used.
func ProcessCPU() (user, system time.Duration) { return usedCPU(unix.RUSAGE_SELF) }

func usedCPU(who int) (user, system time.Duration) {
	var usage unix.Rusage
	_ = unix.Getrusage(who, &usage) // it fails only for invalid arguments
	return time.Duration(usage.Utime.Nano()), time.Duration(usage.Stime.Nano())
}

// MaxOpenFiles returns the limit of descriptors, which Go has raised to the hard limit.
func MaxOpenFiles() uint64 {
	limit := syscall.Rlimit{Cur: 1024}
	_ = syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit)
	return limit.Cur
}

func attributes(cmd *exec.Cmd) *syscall.SysProcAttr {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	return cmd.SysProcAttr
}

// OwnGroup makes a command start in a new process group.
func OwnGroup(cmd *exec.Cmd) { attributes(cmd).Setpgid = true }

// SignalGroup sends a signal to the process group of a command that was started with OwnGroup.
func SignalGroup(cmd *exec.Cmd, signal syscall.Signal) error {
	return unix.Kill(-cmd.Process.Pid, signal)
}

// Demote makes the system prefer this process to a child, if it can.
func Demote(pid int) {
	_ = unix.Setpriority(unix.PRIO_PROCESS, pid, 5)
	exposeToOOMKiller(pid)
}
