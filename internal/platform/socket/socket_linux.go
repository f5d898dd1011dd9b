//go:build !race

package socket

import (
	"io"
	"net"
	"os"
	"runtime"
	"sync/atomic"
	"syscall"
	"unsafe"

	"datapunk/internal/clock"
)

// socket reads and writes without telling Go's scheduler. The descriptor is non-blocking, so these system calls are short, and
// announcing one on an otherwise idle node wakes the runtime's monitor thread, which costs more than the call.
// Deadlines and Close work as usual. Unlike a net.Conn, it allows only one reader and one writer at a time.
type socket struct {
	net.Conn
	raw           syscall.RawConn
	read, written transfer
}

// transfer is a read or a write in progress.
type transfer struct {
	call    uintptr
	buffer  []byte
	n       int
	errno   syscall.Errno
	attempt func(fd uintptr) (done bool) // try, bound once so that it does not allocate
}

// maxTransfer bounds the time for which a system call cannot be preempted.
const maxTransfer = 256 << 10

// Direct returns c as a socket if it is a plain TCP or Unix connection.
func Direct(c net.Conn) net.Conn {
	switch c.(type) {
	case *net.TCPConn, *net.UnixConn:
	default:
		return c
	}
	raw, err := c.(syscall.Conn).SyscallConn()
	if err != nil {
		return c
	}
	s := &socket{Conn: c, raw: raw, read: transfer{call: syscall.SYS_RECVFROM}, written: transfer{call: syscall.SYS_SENDTO}}
	s.read.attempt, s.written.attempt = s.read.try, s.written.try
	return s
}

// lastActive is shared by the busy pollers of the process.
var lastActive atomic.Pointer[busyPoller]

// BusyPoll lets a read of c that follows a write poll briefly before it sleeps. c is an unused result of Direct.
func BusyPoll(c net.Conn) {
	s, ok := c.(*socket)
	if !ok || runtime.NumCPU() < 2 {
		return
	}
	p := &busyPoller{clock: clock.Wall{}, active: &lastActive}
	var replied atomic.Bool
	s.read.attempt = func(fd uintptr) bool {
		answer := replied.Swap(false) // not in a stream such as COPY's, nor after a sleep
		return s.read.try(fd) || answer && p.poll(func() bool { return s.read.try(fd) })
	}
	s.written.attempt = func(fd uintptr) bool {
		replied.Store(true)
		return s.written.try(fd)
	}
}

func (t *transfer) try(fd uintptr) (done bool) {
	for {
		n, _, errno := syscall.RawSyscall6(t.call, fd, uintptr(unsafe.Pointer(unsafe.SliceData(t.buffer))), uintptr(min(len(t.buffer), maxTransfer)),
			syscall.MSG_DONTWAIT|syscall.MSG_NOSIGNAL, 0, 0)
		if t.n, t.errno = int(n), errno; errno != syscall.EINTR {
			return errno != syscall.EAGAIN
		}
	}
}

// result ends a transfer, for which the poller has returned err.
func (t *transfer) result(name string, err error) (int, error) {
	if t.buffer = nil; err != nil {
		return 0, err
	}
	if t.errno != 0 {
		return 0, os.NewSyscallError(name, t.errno)
	}
	return t.n, nil
}

// SyscallConn implements syscall.Conn.
func (s *socket) SyscallConn() (syscall.RawConn, error) { return s.raw, nil }

func (s *socket) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	s.read.buffer = p
	n, err := s.read.result("read", s.raw.Read(s.read.attempt))
	if n == 0 && err == nil {
		err = io.EOF
	}
	return n, err
}

func (s *socket) Write(p []byte) (total int, err error) {
	for n := 0; total < len(p) && err == nil; total += n {
		s.written.buffer = p[total:]
		n, err = s.written.result("write", s.raw.Write(s.written.attempt))
	}
	return total, err
}
