package kafka_fdw

import (
	"context"
	"errors"
	"regexp"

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
}

func (bearer) Name() string { return oauthBearer }

func (b bearer) Authenticate(ctx context.Context, host string) (sasl.Session, []byte, error) {
	token, err := b.tokens.Token(ctx)
	if err != nil {
		return nil, nil, err
	}
	session, first, err := oauth.Auth{Token: token, Extensions: b.extensions}.AsMechanism().Authenticate(ctx, host)
	return bearerSession{session, func() { b.tokens.Reject(token) }}, first, err
}

type bearerSession struct {
	sasl.Session
	reject func()
}

// Challenge drops a token that the broker has refused, which it says by any challenge.
func (s bearerSession) Challenge(challenge []byte) (bool, []byte, error) {
	if len(challenge) > 0 {
		s.reject()
	}
	return s.Session.Challenge(challenge)
}
