package auth

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"strconv"

	"github.com/xdg-go/scram"

	"datapunk/internal/pgerr"
)

// The SASL mechanisms, PLUS with channel binding.
const (
	Scram     = "SCRAM-SHA-256"
	ScramPlus = "SCRAM-SHA-256-PLUS"
)

// errMechanism answers a client that asks for a mechanism it was not offered.
var errMechanism = errors.New("auth: client selected an invalid SASL authentication mechanism")

// errDowngrade is for a client that supports channel binding but believes that the server does not, which indicates a downgrade
// attack.
var errDowngrade = (&pgerr.Error{Severity: "FATAL", Code: pgerr.InvalidAuthorizationSpecification, Message: "SCRAM channel binding negotiation error"}).
	WithDetail("The client supports SCRAM channel binding but thinks the server does not.  However, this server does support channel binding.")

// Exchange is the server's side of one SCRAM exchange.
type Exchange struct {
	ForLog       string        // log detail for a failure: why no password can match, if so, and what required one
	MD5          *MD5Challenge // if set, it replaces the SCRAM exchange
	server       *scram.Server
	conversation *scram.ServerConversation
	binding      []byte // nil if channel binding is not offered
}

// NewExchange starts the authentication of a role with its verifier. An empty verifier means that the role cannot log in. To
// hide that from the client, the exchange then uses a mock verifier, derived from the node's secret, that no password matches.
// cert is the connection's certificate, or nil.
func NewExchange(user, verifier string, secret []byte, cert *tls.Certificate) (*Exchange, error) {
	credentials := parse(verifier)
	if credentials == nil {
		mock := func(what string) []byte {
			m := hmac.New(sha256.New, secret)
			m.Write([]byte(what + user))
			return m.Sum(nil)
		}
		credentials = &scram.StoredCredentials{KeyFactors: scram.KeyFactors{Salt: string(mock("salt")[:16]), Iters: iterations},
			StoredKey: mock("stored"), ServerKey: mock("server")}
	}
	server, err := scram.SHA256.NewServer(func(string) (scram.StoredCredentials, error) { return *credentials, nil })
	x := &Exchange{server: server}
	if cert != nil {
		x.binding = endpointHash(cert.Certificate[0])
	}
	return x, err
}

// parse decodes a SCRAM verifier. It returns nil for anything else.
func parse(verifier string) *scram.StoredCredentials {
	m := scramPattern.FindStringSubmatch(verifier)
	if m == nil {
		return nil
	}
	decode := func(s string) []byte {
		b, _ := base64.StdEncoding.DecodeString(s)
		return b
	}
	iters, err := strconv.Atoi(m[1])
	if err != nil {
		return nil
	}
	return &scram.StoredCredentials{KeyFactors: scram.KeyFactors{Salt: string(decode(m[2])), Iters: iters}, StoredKey: decode(m[3]), ServerKey: decode(m[4])}
}

// PasswordMatches reports whether a password matches a SCRAM verifier.
func PasswordMatches(verifier, password string) bool {
	c := parse(verifier)
	if c == nil {
		return false
	}
	keys, err := stored(password, c.KeyFactors)
	return err == nil && hmac.Equal(keys.StoredKey, c.StoredKey) && hmac.Equal(keys.ServerKey, c.ServerKey)
}

// Mechanisms returns the SASL mechanisms to offer, best first.
func (x *Exchange) Mechanisms() []string {
	if x.binding != nil {
		return []string{ScramPlus, Scram}
	}
	return []string{Scram}
}

// Start processes the client's choice of mechanism and its first message.
func (x *Exchange) Start(mechanism string, message []byte) (answer []byte, err error) {
	switch {
	case mechanism != Scram && (mechanism != ScramPlus || x.binding == nil):
		return nil, errMechanism
	case x.binding != nil && mechanism == Scram && bytes.HasPrefix(message, []byte("y,")):
		return nil, errDowngrade
	case x.binding == nil:
		x.conversation = x.server.NewConversation()
		return x.step(message)
	}
	binding := scram.ChannelBinding{Type: scram.ChannelBindingTLSServerEndpoint, Data: x.binding}
	if mechanism == ScramPlus {
		x.conversation = x.server.NewConversationWithChannelBindingRequired(binding)
	} else {
		x.conversation = x.server.NewConversationWithChannelBinding(binding)
	}
	return x.step(message)
}

// Next processes the client's next message. done reports that the client is authenticated.
func (x *Exchange) Next(message []byte) (answer []byte, done bool, err error) {
	answer, err = x.step(message)
	return answer, err == nil && x.conversation.Valid(), err
}

func (x *Exchange) step(message []byte) ([]byte, error) {
	answer, err := x.conversation.Step(string(message))
	return []byte(answer), err
}
