package connection

import (
	"cmp"
	"syscall"

	"datapunk/internal/platform"
	"datapunk/server/session"
)

// keepalives are the options of a socket that a session may set, and what they were before.
type keepalives struct {
	conn   syscall.RawConn
	system map[platform.TCPOption]int
}

// apply sets the options as a session's settings have them; 0 is what the system has.
func (k *keepalives) apply(want session.Keepalives) {
	for option, value := range map[platform.TCPOption]int{platform.KeepaliveIdle: want.Idle, platform.KeepaliveInterval: want.Interval,
		platform.KeepaliveCount: want.Count, platform.UserTimeout: want.Timeout} {
		before, seen := k.system[option]
		if value == 0 && !seen {
			continue // never changed
		}
		if !seen {
			before, _ = option.Get(k.conn)
			k.system[option] = before
		}
		value = cmp.Or(value, before)
		_ = option.Set(k.conn, value) // as in PostgreSQL, a value that the system refuses is no error
	}
}
