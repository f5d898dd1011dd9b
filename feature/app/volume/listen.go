package volume

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/net/netutil"

	"datapunk/ext"
	"datapunk/feature/app/volume/nbd"
	"datapunk/internal/pgerr"
)

const maxConnections = 256

func checkAddress(address string) (err error) {
	if address != "" {
		_, _, err = net.SplitHostPort(address)
	}
	return err
}

// listen is the extension's Background. It returns at once while NBD is off.
func listen(ctx context.Context, h ext.Host) {
	var clients sync.WaitGroup
	defer clients.Wait()
	address := h.Setting(listenSetting)
	for on := address != ""; on; on = h.Sleep(ctx, 5*time.Second) {
		if err := accept(ctx, h, address, &clients); ctx.Err() == nil {
			h.Logf("could not accept NBD connections: %v", err)
		}
	}
}

func accept(ctx context.Context, h ext.Host, address string, clients *sync.WaitGroup) error {
	l, err := net.Listen("tcp", strings.TrimPrefix(address, "*"))
	if err != nil {
		return err
	}
	l = netutil.LimitListener(l, maxConnections)
	defer l.Close()
	defer context.AfterFunc(ctx, func() { l.Close() })()
	for {
		client, err := l.Accept()
		if err != nil {
			return err
		}
		clients.Go(func() { serve(ctx, h, client) })
	}
}

func serve(ctx context.Context, h ext.Host, client net.Conn) {
	defer client.Close()
	defer context.AfterFunc(ctx, func() { client.Close() })()
	countersOf(h).connections.Add(1)
	defer countersOf(h).connections.Add(-1)
	server := nbd.Server{Now: h.Now, RequireTLS: !client.RemoteAddr().(*net.TCPAddr).IP.IsLoopback(),
		Open: func(name string) (nbd.Device, error) { return openDevice(ctx, h, client, name) }}
	if certificate := h.Certificate(); certificate != nil {
		server.TLS = &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{*certificate}}
	}
	if err := pgerr.Guard(func() error { return server.Serve(client) }); err != nil && !errors.Is(err, io.EOF) && ctx.Err() == nil {
		h.Logf("NBD connection from %s ended: %v", client.RemoteAddr(), err)
	}
}

type counters struct{ connections, read, written, errors atomic.Int64 }

func countersOf(h ext.Host) *counters {
	c, _ := h.State(extension) // Start cannot fail
	return c.(*counters)
}

var metrics = []ext.MetricSet{{Name: "datapunk_nbd",
	Metrics: []ext.Metric{
		ext.Gauge.Named("connections", "Open NBD connections."),
		ext.Counter.Named("read_bytes_total", "Bytes that NBD clients have requested."),
		ext.Counter.Named("written_bytes_total", "Bytes that NBD clients have sent."),
		ext.Counter.Named("errors_total", "Reads and writes of volumes that failed.")},
	Rows: func(s ext.Session) ([]ext.Row, error) {
		c := countersOf(s.Host())
		return []ext.Row{{c.connections.Load(), c.read.Load(), c.written.Load(), c.errors.Load()}}, nil
	}}}
