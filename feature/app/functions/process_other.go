//go:build !linux

package functions

import "syscall"

func endWithThread() *syscall.SysProcAttr { return nil }
