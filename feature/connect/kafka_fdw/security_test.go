package kafka_fdw_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func TestClientCertificate(t *testing.T) {
	server, client := nodetest.NewCertificate(t, "server"), nodetest.NewCertificate(t, "client")
	pair, err := tls.LoadX509KeyPair(server.File, server.File)
	nodetest.Must(t, err)
	clients := x509.NewCertPool()
	clients.AppendCertsFromPEM([]byte(client.PEM))
	f := start(t, kfake.TLS(&tls.Config{Certificates: []tls.Certificate{pair}, ClientCAs: clients, ClientAuth: tls.RequireAndVerifyClientCert}))
	f.Run("ALTER SERVER k RENAME TO s; ALTER SERVER s OPTIONS (timeout '5s'); CREATE USER MAPPING FOR PUBLIC SERVER s")
	f.ConfigureTLS(server, client, "TABLE source")
	f.Want("TABLE source")
	f.Fails("ALTER SERVER s OPTIONS (SET brokers '"+strings.Replace(f.cluster.ListenAddrs()[0], "127.0.0.1", "localhost", 1)+"'); TABLE source", "match localhost")
}

func TestSASL(t *testing.T) {
	testsize.Slow(t)
	for _, mechanism := range []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"} {
		t.Run(mechanism, func(t *testing.T) {
			f := start(t, kfake.EnableSASL(), kfake.Superuser(mechanism, "u", "secret"))
			f.Run(`ALTER SERVER k OPTIONS (sasl_mechanism '` + mechanism + `'); INSERT INTO t VALUES (1);
				CREATE USER MAPPING FOR PUBLIC SERVER k OPTIONS (username 'u', password 'secret')`)
			f.Run("SELECT datapunk.create_sink('s', source => 't', url => 'kafka:///events', server => 'k')")
			f.Await("SELECT count(*) > 0 FROM source", "t")
			f.Fails("ALTER SERVER k OPTIONS (timeout '300ms'); ALTER USER MAPPING FOR PUBLIC SERVER k OPTIONS (SET password 'x'); TABLE source", "08006")
		})
	}
}

func TestOAuthBearer(t *testing.T) {
	testsize.Slow(t)
	var issued, oldest atomic.Int32 // of the tokens that the broker accepts
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if id, secret, _ := r.BasicAuth(); id == "me" && secret == "hidden" {
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprintf(w, `{"access_token": "t%d", "expires_in": 3600}`, issued.Add(1))
		} else {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	t.Cleanup(provider.Close)
	f := start(t)
	f.cluster.ControlKey(int16(kmsg.SASLHandshake), func(r kmsg.Request) (kmsg.Response, error, bool) {
		f.cluster.KeepControl()
		return r.ResponseKind(), nil, true
	})
	f.cluster.ControlKey(int16(kmsg.SASLAuthenticate), func(r kmsg.Request) (kmsg.Response, error, bool) {
		f.cluster.KeepControl()
		response, token := r.ResponseKind().(*kmsg.SASLAuthenticateResponse), int32(0)
		message := string(r.(*kmsg.SASLAuthenticateRequest).SASLAuthBytes)
		if _, err := fmt.Sscanf(message, "n,,\x01auth=Bearer t%d\x01logicalCluster=c1\x01\x01", &token); err != nil {
			response.ErrorCode = kerr.SaslAuthenticationFailed.Code
		} else if token < oldest.Load() {
			response.SASLAuthBytes = []byte(`{"status": "invalid_token"}`)
		}
		return response, nil, true
	})
	f.Run(`ALTER SERVER k OPTIONS (token_url '` + provider.URL + `'); INSERT INTO t VALUES (1);
		CREATE USER MAPPING FOR PUBLIC SERVER k OPTIONS (client_id 'me', client_secret 'hidden')`)
	f.Fails("TABLE source", "need sasl_mechanism OAUTHBEARER")
	f.Run(`ALTER SERVER k OPTIONS (sasl_mechanism 'OAUTHBEARER', sasl_extensions '{"logicalCluster": "c1"}')`)
	f.Run("SELECT datapunk.create_sink('s', source => 't', url => 'kafka:///events', server => 'k')")
	f.Await("SELECT count(*) > 0 FROM source", "t")
	oldest.Store(2)
	f.Await("SELECT count(*) > 0 FROM source", "t")
	if issued.Load() != 2 {
		t.Errorf("%d tokens were issued", issued.Load())
	}
	f.Fails("ALTER USER MAPPING FOR PUBLIC SERVER k OPTIONS (SET client_secret 'x'); TABLE source", "28000")
}
