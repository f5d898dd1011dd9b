package platform

import "golang.org/x/sys/unix"

// SystemLogger is the socket of the system's logger.
const SystemLogger = "/dev/log"

const (
	tcpKeepIdle     = unix.TCP_KEEPIDLE
	tcpUserTimeout  = unix.TCP_USER_TIMEOUT
	userTimeoutUnit = 1
)

func peerUser(fd int) (int, error) {
	credentials, err := unix.GetsockoptUcred(fd, unix.SOL_SOCKET, unix.SO_PEERCRED)
	if err != nil {
		return -1, err
	}
	return int(credentials.Uid), nil
}

func socketPair() ([2]int, error) {
	return unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
}
