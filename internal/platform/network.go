package platform

import (
	"cmp"
	"errors"
	"net"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

func control(conn syscall.RawConn, use func(fd int) error) error {
	var inner error
	err := conn.Control(func(fd uintptr) { inner = use(int(fd)) })
	return cmp.Or(err, inner)
}

// PeerUser returns the user ID of the process at the other end of a Unix socket.
func PeerUser(conn syscall.Conn) (int, error) {
	uid := -1
	raw, err := conn.SyscallConn()
	if err == nil {
		err = control(raw, func(fd int) (err error) { uid, err = peerUser(fd); return err })
	}
	return uid, err
}

// TCPOption is an option of a TCP socket.
type TCPOption int

// The options. KeepaliveIdle and KeepaliveInterval are in seconds. UserTimeout, in milliseconds, limits how long sent data may stay
// unacknowledged.
const (
	KeepaliveIdle     TCPOption = tcpKeepIdle
	KeepaliveInterval TCPOption = unix.TCP_KEEPINTVL
	KeepaliveCount    TCPOption = unix.TCP_KEEPCNT
	UserTimeout       TCPOption = tcpUserTimeout
)

// unit returns what the system's value 1 stands for.
func (o TCPOption) unit() int {
	if o == UserTimeout {
		return userTimeoutUnit
	}
	return 1
}

// Get returns the option's value.
func (o TCPOption) Get(conn syscall.RawConn) (value int, err error) {
	err = control(conn, func(fd int) (err error) { value, err = unix.GetsockoptInt(fd, unix.IPPROTO_TCP, int(o)); return err })
	return value * o.unit(), err
}

// Set changes the option. The value is rounded up to the system's unit.
func (o TCPOption) Set(conn syscall.RawConn, value int) error {
	return control(conn, func(fd int) error {
		return unix.SetsockoptInt(fd, unix.IPPROTO_TCP, int(o), (value+o.unit()-1)/o.unit())
	})
}

// peek looks at the next byte of a connection, without waiting.
func peek(conn syscall.RawConn) (n int, err error) {
	var one [1]byte
	err = control(conn, func(fd int) (err error) {
		n, _, err = syscall.Recvfrom(fd, one[:], syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
		return err
	})
	return n, err
}

// PeerGone reports whether the other side has closed a connection and left nothing to read.
func PeerGone(conn syscall.RawConn) bool {
	n, err := peek(conn)
	return n == 0 && err == nil || err == syscall.ECONNRESET
}

// PeerSilent reports whether a connection is open and has nothing to read.
func PeerSilent(conn syscall.RawConn) bool {
	_, err := peek(conn)
	return err == syscall.EAGAIN
}

// SocketPair returns the two ends of a new Unix connection.
func SocketPair() (a, b net.Conn, err error) {
	fds, err := socketPair()
	if err != nil {
		return nil, nil, os.NewSyscallError("socketpair", err)
	}
	var ends []net.Conn
	for _, fd := range fds {
		file := os.NewFile(uintptr(fd), "socketpair")
		end, failure := net.FileConn(file) // duplicates the descriptor
		file.Close()
		if err = cmp.Or(err, failure); failure == nil {
			ends = append(ends, end)
		}
	}
	if err != nil {
		for _, end := range ends {
			end.Close()
		}
		return nil, nil, err
	}
	return ends[0], ends[1], nil
}

// InheritedListener takes over a listening socket that the parent process has passed, and hides it from child processes.
func InheritedListener(fd int) (*os.File, bool) {
	listens, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_ACCEPTCONN)
	if !errors.Is(err, unix.ENOPROTOOPT) && (err != nil || listens == 0) { // macOS does not tell whether a socket listens
		return nil, false
	}
	unix.CloseOnExec(fd)
	return os.NewFile(uintptr(fd), "socket"), true
}
