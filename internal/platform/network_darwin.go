package platform

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// SystemLogger is the socket of the system's logger.
const SystemLogger = "/var/run/syslog"

const (
	tcpKeepIdle     = unix.TCP_KEEPALIVE
	tcpUserTimeout  = unix.TCP_RXT_CONNDROPTIME
	userTimeoutUnit = 1000
)

func peerUser(fd int) (int, error) {
	credentials, err := unix.GetsockoptXucred(fd, unix.SOL_LOCAL, unix.LOCAL_PEERCRED)
	if err != nil {
		return -1, err
	}
	return int(credentials.Uid), nil
}

func socketPair() ([2]int, error) {
	syscall.ForkLock.RLock() // no child may start before the descriptors are marked
	defer syscall.ForkLock.RUnlock()
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	if err == nil {
		unix.CloseOnExec(fds[0])
		unix.CloseOnExec(fds[1])
	}
	return fds, err
}
