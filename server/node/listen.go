package node

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"datapunk/internal/clock"
	"datapunk/internal/setting"
	"datapunk/server/config"
)

// listen opens the addresses and sockets, unless they are inherited.
func (n *Node) listen(o config.Options, addresses []string) error {
	if len(n.activation.Sockets) > 0 {
		return cmp.Or(n.listenHTTP(), n.listenPublic())
	}
	for i, a := range addresses {
		l, err := n.network.Listen(a)
		switch {
		case errors.Is(err, syscall.EADDRINUSE):
			return fmt.Errorf("the address %s is in use", a)
		case err != nil && i > 0 && strings.HasPrefix(a, "[::1]:"):
			continue // a machine without IPv6
		case err != nil:
			return err
		}
		n.listeners = append(n.listeners, l)
	}
	_, port, _ := net.SplitHostPort(o.Listen)
	for _, dir := range o.Sockets() {
		if err := n.listenAt(filepath.Join(dir, ".s.PGSQL."+port), os.FileMode(setting.UnixSocketPermissions.In(given(o.Settings)))); err != nil {
			return err
		}
	}
	return cmp.Or(n.listenHTTP(), n.listenPublic())
}

// listenAt opens a unix socket, in the place of one that nobody serves any more.
func (n *Node) listenAt(path string, mode os.FileMode) error {
	if c, err := net.Dial("unix", path); err == nil {
		c.Close()
		return fmt.Errorf("the socket %s is in use", path)
	}
	os.Remove(path)
	l, err := net.Listen("unix", path)
	if err != nil {
		return err
	}
	n.listeners, n.sockets = append(n.listeners, l), append(n.sockets, path)
	return os.Chmod(path, mode) // who may connect is asked in any case
}

// accept serves whoever connects from now on.
func (n *Node) accept() {
	for _, l := range n.listeners {
		n.wait.Add(1)
		n.accepting.Go(func() { n.acceptAt(l) })
	}
	if n.httpListener != nil {
		n.wait.Add(1)
		go n.acceptAt(n.httpListener)
	}
	for _, l := range n.public.listeners {
		n.wait.Add(1)
		go n.acceptAt(l)
	}
}

// acceptPause is how long a listener waits after an error.
const acceptPause = 100 * time.Millisecond

func (n *Node) acceptAt(l net.Listener) {
	defer n.wait.Done()
	told := false
	for {
		c, err := l.Accept()
		if errors.Is(err, net.ErrClosed) || errors.Is(err, os.ErrDeadlineExceeded) { // see Quiesce
			return
		}
		if err != nil { // out of descriptors or memory, or the client has gone: others may have better luck
			if !told {
				n.journal.Printf("could not accept a new connection: %v", err)
			}
			told = true
			if clock.Sleep(n.living, n.clock, acceptPause) != nil {
				return
			}
			continue
		}
		told = false
		if !n.track(c) {
			c.Close()
			return
		}
		if t, ok := c.(*net.TCPConn); ok {
			t.SetNoDelay(true)
		}
		if slices.Contains(n.public.listeners, l) {
			n.wait.Add(1)
			go n.web().ServePublic(n.living, c, func() { n.untrack(c); n.wait.Done() })
			continue
		}
		n.wait.Go(func() {
			defer n.untrack(c)
			if l == n.httpListener {
				n.web().Serve(n.living, c, c, true)
			} else {
				n.clients.Serve(c)
			}
		})
	}
}

// track has a connection closed when the node stops. It is false if that is past.
func (n *Node) track(c net.Conn) bool {
	n.conns.Lock()
	defer n.conns.Unlock()
	if n.conns.of != nil {
		n.conns.of[c] = true
	}
	return n.conns.of != nil
}

func (n *Node) untrack(c net.Conn) {
	n.conns.Lock()
	defer n.conns.Unlock()
	delete(n.conns.of, c)
	n.conns.ended = n.clock.Now()
}

func (n *Node) closeListeners() {
	for _, l := range slices.Concat(n.listeners, n.public.listeners) {
		l.Close()
	}
	if n.httpListener != nil {
		n.httpListener.Close()
	}
	for _, path := range n.sockets {
		os.Remove(path)
	}
}
