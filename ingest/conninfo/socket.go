package conninfo

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os/user"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/platform"
)

// dialer implements keepalives, keepalives_idle, keepalives_interval, keepalives_count, tcp_user_timeout and requirepeer.
func (k keywords) dialer(dial pgconn.DialFunc) (_ pgconn.DialFunc, err error) {
	number := func(name, otherwise string) int {
		text := cmp.Or(k.take(name), otherwise)
		n, e := strconv.ParseInt(strings.TrimSpace(text), 10, 32)
		if e != nil {
			err = invalid(name, text)
		}
		return int(n)
	}
	keepalive := net.KeepAliveConfig{
		Enable:   number("keepalives", "1") != 0,
		Idle:     time.Duration(number("keepalives_idle", "0")) * time.Second,
		Interval: time.Duration(number("keepalives_interval", "0")) * time.Second,
		Count:    number("keepalives_count", "0"),
	}
	timeout, peer := number("tcp_user_timeout", "0"), k.take("requirepeer")
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if tcp, ok := conn.(*net.TCPConn); ok {
			_ = tcp.SetKeepAliveConfig(keepalive) // net.Dialer ignores this error too
		}
		switch {
		case err != nil:
			return nil, err
		case network == "unix" && peer != "":
			err = checkPeer(conn, peer)
		case network != "unix" && timeout > 0:
			err = setUserTimeout(conn, timeout)
		}
		if err != nil {
			conn.Close()
			return nil, err
		}
		return conn, nil
	}, err
}

func setUserTimeout(conn net.Conn, milliseconds int) error {
	raw, err := conn.(syscall.Conn).SyscallConn()
	if err != nil {
		return err
	}
	return platform.UserTimeout.Set(raw, milliseconds)
}

func checkPeer(conn net.Conn, name string) error {
	uid, err := platform.PeerUser(conn.(syscall.Conn))
	if err != nil {
		return err
	}
	actual, err := user.LookupId(strconv.Itoa(uid))
	if err == nil && actual.Username != name {
		err = fmt.Errorf("requirepeer specifies \"%s\", but actual peer user name is \"%s\"", name, actual.Username)
	}
	return err
}
