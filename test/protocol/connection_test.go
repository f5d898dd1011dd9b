package protocol

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/url"
	"testing"
	"time"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/node"
	"datapunk/server/servertest"
)

// asks opens a connection with settings and asks for TLS; the answer is S or N.
func asks(t *testing.T, settings map[string]string) (net.Conn, byte) {
	t.Helper()
	u, err := url.Parse(servertest.StartWith(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Settings: settings}))
	if err != nil {
		t.Fatal(err)
	}
	c, err := simulation.Network().Dial(t.Context(), u.Host)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	answer := make([]byte, 1)
	if _, err := c.Write([]byte{0, 0, 0, 8, 4, 210, 22, 47}); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(c, answer); err != nil {
		t.Fatal(err)
	}
	return c, answer[0]
}

// TestVersionsOfTLS connects with TLS 1.2 where it is allowed and where not, and where there is no TLS.
func TestVersionsOfTLS(t *testing.T) {
	testsize.Slow(t)
	for _, c := range []struct {
		settings map[string]string
		answer   byte
		works    bool
	}{
		{nil, 'S', true}, {map[string]string{"ssl_min_protocol_version": "TLSv1.3"}, 'S', false},
		{map[string]string{"ssl_max_protocol_version": "TLSv1.2"}, 'S', true}, {map[string]string{"ssl": "off"}, 'N', false},
	} {
		conn, answer := asks(t, c.settings)
		if answer != c.answer {
			t.Errorf("with %v the answer is %c", c.settings, answer)
			continue
		}
		if answer == 'S' {
			err := tls.Client(conn, &tls.Config{InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12}).Handshake()
			if (err == nil) != c.works {
				t.Errorf("with %v: %v", c.settings, err)
			}
		}
	}
}

// TestAuthenticationTimeout says nothing until the node hangs up.
func TestAuthenticationTimeout(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testAuthenticationTimeout)
}

func testAuthenticationTimeout(t *testing.T) {
	c, _ := asks(t, map[string]string{"authentication_timeout": "1", "ssl": "off"})
	begin := time.Now()
	if _, err := c.Read(make([]byte, 1)); err != io.EOF || time.Since(begin) != time.Second {
		t.Errorf("after %v of virtual time: %v", time.Since(begin), err)
	}
}

// TestGivenElsewhere refuses settings that only flags have.
func TestGivenElsewhere(t *testing.T) {
	if _, err := node.Start(context.Background(), config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Settings: map[string]string{"port": "5433"}}); err == nil {
		t.Error("port is accepted and ignored")
	}
}
