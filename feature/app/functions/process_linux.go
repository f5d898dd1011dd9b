package functions

import "syscall"

// endWithThread kills a process when the thread that started it ends, even if the process is in an endless loop.
func endWithThread() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
