package connector

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"time"

	"datapunk/ext"
	"datapunk/ext/secret"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/sql/readonly"
	"datapunk/types"
)

// Limits of fdw.Stream.Next.
const (
	BatchBytes = 8 << 20
	IdleWait   = time.Second
)

// The options of servers and user mappings that Open reads. Certificates and keys are PEM text, never names of the node's files.
var (
	ServerOptions  = Checks{"timeout": checkTimeout, "ssl_ca": checkCertificates}
	MappingOptions = Checks{"username": nil, "password": nil, "ssl_cert": checkCertificates, "ssl_key": nil}
)

func checkTimeout(value string) error {
	if d, err := time.ParseDuration(value); err != nil || d < 100*time.Millisecond || d > 10*time.Minute {
		return errors.New("must be a duration between 100ms and 10m, such as 30s")
	}
	return nil
}

func checkCertificates(value string) error {
	if !x509.NewCertPool().AppendCertsFromPEM([]byte(value)) {
		return errors.New("must be certificates in PEM format")
	}
	return nil
}

// Addresses accepts a list of HOST:PORT.
func Addresses(value string) error {
	for _, address := range List(value) {
		if host, port, _ := net.SplitHostPort(address); host == "" || Between(1, 65535)(port) != nil {
			return errors.New("must be a comma-separated list of HOST:PORT")
		}
	}
	return nil
}

// Remote is a foreign server as one user reaches it. It stays valid after the statement.
type Remote struct {
	Host               ext.Host
	Server             *fdw.Server
	Mapping            fdw.Options // empty without a user mapping
	Username, Password string
	Timeout            time.Duration
	TLS                *tls.Config // nil if no option asks for TLS
}

// Open validates the options of a server and a user's mapping. It does not connect.
func (s *Spec) Open(env *function.Env, server *fdw.Server, user types.OID) (*Remote, error) {
	if readonly.On(env) { // also for functions that are declared stable, such as pgml.embed
		return nil, readonly.Refusal("call another server")
	}
	session, err := ext.SessionOf(env)
	if err != nil {
		return nil, err
	}
	mapping, err := secret.Mapping(env.Context, session.Host(), session.Database().Name, server, user)
	if err := cmp.Or(err, s.Validate(env, fdw.OfServer, server.Options), s.Validate(env, fdw.OfUserMapping, mapping), s.Mapping.Validate(mapping)); err != nil {
		return nil, err
	}
	timeout, _ := time.ParseDuration(Text(server.Options, "timeout"))
	r := &Remote{Host: session.Host(), Server: server, Mapping: mapping, Timeout: cmp.Or(timeout, session.Host().Timeout()),
		Username: Text(mapping, "username"), Password: Text(mapping, "password")}
	if r.Username == "" && r.Password != "" {
		return nil, Invalid("option \"password\" needs option \"username\"")
	}
	return r, r.configureTLS()
}

// OpenTable is Open for a table's server, and also validates the table.
func (s *Spec) OpenTable(env *function.Env, t *fdw.Table, user types.OID) (*Remote, error) {
	err := s.Validate(env, fdw.OfTable, t.Options)
	for _, c := range t.Columns {
		err = cmp.Or(err, s.Column.Validate(c.Options))
	}
	if err != nil {
		return nil, err
	}
	return s.Open(env, t.Server, user)
}

func (r *Remote) configureTLS() error {
	authority, certificate, key := Text(r.Server.Options, "ssl_ca"), Text(r.Mapping, "ssl_cert"), Text(r.Mapping, "ssl_key")
	if !Bool(r.Server.Options, "ssl") {
		if authority+certificate+key == "" {
			return nil
		} else if Text(r.Server.Options, "ssl") != "" {
			return Invalid("certificates cannot be used when option \"ssl\" is false")
		}
	}
	r.TLS = &tls.Config{}
	if authority != "" {
		r.TLS.RootCAs = x509.NewCertPool()
		r.TLS.RootCAs.AppendCertsFromPEM([]byte(authority))
	}
	if certificate+key != "" {
		pair, err := tls.X509KeyPair([]byte(certificate), []byte(key))
		if err != nil {
			return Invalid("options \"ssl_cert\" and \"ssl_key\" are not a certificate and its key")
		}
		r.TLS.Certificates = []tls.Certificate{pair}
	}
	return nil
}

// DialContext connects with the rights of the server's owner, and starts TLS if it is configured.
func (r *Remote) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	conn, err := r.Host.Dial(ctx, r.Server.Owner, network, address)
	if err != nil || r.TLS == nil {
		return conn, err
	}
	config := r.TLS.Clone()
	config.ServerName, _, _ = net.SplitHostPort(address)
	secured := tls.Client(conn, config)
	if err := secured.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return secured, nil
}

// Call runs fn with the timeout, and converts its error as Error does.
func (r *Remote) Call(ctx context.Context, fn func(context.Context) error) error {
	limited, cancel := context.WithTimeout(function.Pinned(ctx), r.Timeout)
	defer cancel()
	return r.Error(ctx, fn(limited))
}

// Error converts a client library's error to one that names the server. If ctx has ended, it returns the cause of that.
func (r *Remote) Error(ctx context.Context, err error) error {
	switch own, ok := errors.AsType[*pgerr.Error](err); {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case ok:
		return own
	case errors.Is(err, context.DeadlineExceeded):
		return pgerr.Newf(pgerr.ConnectionFailure, "server \"%s\" did not answer within %v", r.Server.Name, r.Timeout)
	}
	return pgerr.Newf(pgerr.ConnectionFailure, "request to server \"%s\" failed: %s", r.Server.Name, Printable([]byte(err.Error())))
}

// Lost returns the error of a stream whose source no longer has what follows the position.
func Lost(format string, args ...any) error {
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, format, args...).
		WithHint("A pipeline can restart from what the source still has with datapunk.replay_pipeline.")
}

// BadPosition returns the error for a position that cannot be parsed.
func BadPosition(position, form string) error {
	return pgerr.Newf(pgerr.InvalidParameterValue, "invalid position \"%s\"", position).WithHint("The position of this source is %s.", form)
}
