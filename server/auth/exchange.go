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

// errDowngrade answers a client that could bind to the channel and was not told that we can: somebody is in between.
var errDowngrade = (&pgerr.Error{Severity: "FATAL", Code: pgerr.InvalidAuthorizationSpecification, Message: "SCRAM channel binding negotiation error"}).
	WithDetail("The client supports SCRAM channel binding but thinks the server does not.  However, this server does support channel binding.")

// Exchange is one SCRAM conversation: the client's messages in, the server's out.
type Exchange struct {
	ForLog       string        // what the log gets beside a failure: why no password fits, if none does, and who asked for one
	MD5          *MD5Challenge // if set, it takes the place of the conversation
	server       *scram.Server
	conversation *scram.ServerConversation
	binding      []byte // nil if channel binding is not offered
}

// NewExchange begins a conversation with a client that says it is a role with a
// verifier; "" is a role that cannot log in, which it must not learn from the
// conversation: secret (the node's own) makes up a verifier that no password fits. cert
// is that of the connection, or nil.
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

// parse takes a verifier apart; nil if it is none.
func parse(verifier string) *scram.StoredCredentials {
	m := ready.FindStringSubmatch(verifier)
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

// Fits tells whether a password is the one of a verifier.
func Fits(verifier, password string) bool {
	c := parse(verifier)
	if c == nil {
		return false
	}
	keys, err := stored(password, c.KeyFactors)
	return err == nil && hmac.Equal(keys.StoredKey, c.StoredKey) && hmac.Equal(keys.ServerKey, c.ServerKey)
}

// Mechanisms are what the client may choose from, best first.
func (x *Exchange) Mechanisms() []string {
	if x.binding != nil {
		return []string{ScramPlus, Scram}
	}
	return []string{Scram}
}

// Start takes the client's choice and first message.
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

// Next takes the client's next message; done tells that it has proved itself.
func (x *Exchange) Next(message []byte) (answer []byte, done bool, err error) {
	answer, err = x.step(message)
	return answer, err == nil && x.conversation.Valid(), err
}

func (x *Exchange) step(message []byte) ([]byte, error) {
	answer, err := x.conversation.Step(string(message))
	return []byte(answer), err
}
