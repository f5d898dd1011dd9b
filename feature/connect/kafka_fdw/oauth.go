package kafka_fdw

import (
	"context"
	"errors"
	"net"
	"regexp"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"datapunk/feature/internal/connector"
)

const oauthBearer = "OAUTHBEARER"

var extensionPair = regexp.MustCompile(`^[A-Za-z]+=[ -~]*$`) // RFC 7628, 3.1

func checkExtensions(value string) error {
	for name, text := range connector.Strings(value) {
		if name == "auth" || !extensionPair.MatchString(name+"="+text) {
			return errors.New("must have names of letters and values of printable ASCII characters")
		}
	}
	return connector.StringObject(value)
}

// bearer is the SASL mechanism OAUTHBEARER. The client runs it for each connection, and again before a broker ends the session.
type bearer struct {
	tokens     *connector.OAuth
	extensions map[string]string
	last       atomic.Pointer[string] // token
}

func (*bearer) Name() string { return oauthBearer }

func (b *bearer) Authenticate(ctx context.Context, host string) (sasl.Session, []byte, error) {
	token, err := b.tokens.Token(ctx)
	if err != nil {
		return nil, nil, err
	}
	b.last.Store(&token)
	return oauth.Auth{Token: token, Extensions: b.extensions}.AsMechanism().Authenticate(ctx, host)
}

// OnBrokerConnect implements kgo.HookBrokerConnect. It drops a token that the broker has refused.
func (b *bearer) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if token := b.last.Load(); token != nil && errors.Is(err, kerr.SaslAuthenticationFailed) {
		b.tokens.Reject(*token)
	}
}
