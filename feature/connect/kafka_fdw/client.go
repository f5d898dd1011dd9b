package kafka_fdw

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"datapunk/feature/internal/connector"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
)

// maxBatchBytes limits the decompressed size of a record batch.
const maxBatchBytes = 64 << 20

// Client is a Kafka client for a foreign server. Remote.Call gives a request its deadline and converts its error.
type Client struct {
	*kgo.Client
	Remote *connector.Remote
}

// NewClient returns a client with the options of a kafka_fdw server and of a user's mapping. It connects on first use, and stays valid
// until it is closed. The caller has to check that the user may use the server.
func NewClient(env *function.Env, server *fdw.Server, user types.OID, more ...kgo.Opt) (*Client, error) {
	remote, err := spec.Open(env, server, user)
	if err != nil {
		return nil, err
	}
	return newClient(remote, more...)
}

func newClient(r *connector.Remote, more ...kgo.Opt) (*Client, error) {
	options := []kgo.Opt{kgo.SeedBrokers(connector.List(connector.Text(r.Server.Options, "brokers"))...), kgo.Dialer(r.DialContext),
		kgo.ClientID("datapunk"), kgo.DisableClientMetrics(), kgo.MaxDecompressBatchBytes(maxBatchBytes),
		kgo.RetryTimeout(r.Timeout / 4), kgo.RequestTimeoutOverhead(min(r.Timeout+time.Second, 15*time.Minute))}
	tokens, err := r.OAuth()
	if err != nil {
		return nil, err
	}
	extensions := connector.Strings(connector.Text(r.Server.Options, "sasl_extensions"))
	switch mechanism, auth := connector.Text(r.Server.Options, "sasl_mechanism"), (scram.Auth{User: r.Username, Pass: r.Password}); {
	case mechanism != oauthBearer && (tokens != nil || extensions != nil):
		return nil, connector.Invalid("options \"client_id\" and \"sasl_extensions\" need sasl_mechanism %s on server \"%s\"", oauthBearer, r.Server.Name)
	case mechanism == oauthBearer && (tokens == nil || r.Username != ""):
		return nil, connector.Invalid("server \"%s\" needs a user mapping with a client_id and without a username", r.Server.Name)
	case mechanism == oauthBearer:
		b := &bearer{tokens: tokens, extensions: extensions}
		options = append(options, kgo.SASL(b), kgo.WithHooks(b))
	case mechanism != "" && r.Username == "":
		return nil, connector.Invalid("server \"%s\" needs a user mapping with a username and password", r.Server.Name)
	case mechanism == "SCRAM-SHA-256":
		options = append(options, kgo.SASL(auth.AsSha256Mechanism()))
	case mechanism == "SCRAM-SHA-512":
		options = append(options, kgo.SASL(auth.AsSha512Mechanism()))
	case r.Username != "":
		options = append(options, kgo.SASL(plain.Auth{User: r.Username, Pass: r.Password}.AsMechanism()))
	}
	client, err := kgo.NewClient(append(options, more...)...)
	if err != nil {
		return nil, connector.Invalid("invalid options for server \"%s\": %v", r.Server.Name, err)
	}
	return &Client{client, r}, nil
}
