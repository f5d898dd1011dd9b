package pgwire

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/server/pgwire/client"
	"datapunk/types/charset"
)

// doomed is a backend whose one session is terminated while its statement runs.
type doomed struct {
	Backend
	Session
	stopping time.Duration // that the statement takes then
	answer   error         // that it gives
	wake     func()
	ended    error
}

func (*doomed) Watch(func() bool)              {}
func (*doomed) Received()                      {}
func (*doomed) Terms() ConnSettings            { return ConnSettings{Startup: time.Minute} }
func (*doomed) Certificate() *tls.Certificate  { return nil }
func (*doomed) RequestCertificate(*tls.Config) {}
func (*doomed) Authenticate(Client) error      { return nil }
func (*doomed) OpenProxied(string, string, map[string]string) (*RemoteSession, error) {
	return nil, nil
}
func (*doomed) Secret(int32) uint32                                      { return 0 }
func (d *doomed) Open(_, _ string, _ map[string]string) (Session, error) { return d, nil }

func (*doomed) Attach(client.Results)                    {}
func (*doomed) PID() int32                               { return 1 }
func (*doomed) Parameters() [][2]string                  { return nil }
func (*doomed) Status() byte                             { return 'I' }
func (*doomed) IdleTimeout() int64                       { return 0 }
func (*doomed) Listens() bool                            { return false }
func (*doomed) TakeNotifications() []client.Notification { return nil }
func (*doomed) OnErrorSent(*pgerr.Error)                 {}
func (*doomed) Encoding() *charset.Set                   { return charset.Find("UTF8") }
func (*doomed) Close()                                   {}
func (d *doomed) OnTerminate(wake func())                { d.wake = wake }
func (d *doomed) Ended() error                           { return d.ended }

func (d *doomed) Simple(context.Context, string) error {
	d.ended = terminated()
	d.wake()
	time.Sleep(d.stopping)
	return d.answer
}

func terminated() error { return fatal(pgerr.AdminShutdown, "terminating connection") }

// TestLastWords: a client hears why its connection ends, however and whenever its statement does.
func TestLastWords(t *testing.T) {
	testsize.Slow(t)
	for name, d := range map[string]*doomed{
		"at once":            {answer: terminated()},
		"late":               {answer: terminated(), stopping: finalWriteTimeout + 50*time.Millisecond},
		"well":               {},
		"with another error": {answer: pgerr.New(pgerr.QueryCanceled, "COPY from stdin failed")},
		"late with another":  {answer: pgerr.New(pgerr.QueryCanceled, "COPY from stdin failed"), stopping: finalWriteTimeout + 50*time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			go func() {
				if c, err := l.Accept(); err == nil {
					Serve(t.Context(), c, d)
				}
			}()
			conn, err := pgconn.Connect(t.Context(), "postgres://postgres@"+l.Addr().String()+"?sslmode=disable")
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close(t.Context())
			_, err = conn.CopyTo(t.Context(), nil, "any") // it reads on after an error
			if e := (*pgconn.PgError)(nil); !errors.As(err, &e) || e.Code != "57P01" {
				t.Errorf("the connection ended with %v", err)
			}
		})
	}
}
