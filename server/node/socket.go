package node

import (
	"crypto/tls"
	"syscall"
	"time"

	"datapunk/internal/platform"
	"datapunk/internal/setting"
	"datapunk/server/pgwire"
	"datapunk/server/session"
)

var versionsOfTLS = map[string]uint16{"TLSv1": tls.VersionTLS10, "TLSv1.1": tls.VersionTLS11, "TLSv1.2": tls.VersionTLS12, "TLSv1.3": tls.VersionTLS13}

// Terms are what the settings say of connections (pgwire.Backend).
func (n *Node) Terms() pgwire.ConnSettings { return n.manners.Load().terms }

func termsNow(now setting.Source) pgwire.ConnSettings {
	return pgwire.ConnSettings{Startup: time.Duration(setting.AuthenticationTimeout.In(now)) * time.Second, BusyPoll: setting.BusyPoll.In(now),
		Oldest: versionsOfTLS[setting.SSLMinProtocolVersion.In(now)], Newest: versionsOfTLS[setting.SSLMaxProtocolVersion.In(now)]}
}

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
		if value == 0 {
			value = before
		}
		_ = option.Set(k.conn, value) // as in PostgreSQL, a value that the system refuses is no error
	}
}
