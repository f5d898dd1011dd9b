package pgwire

import (
	"strings"

	"datapunk/internal/pgerr"
)

// The SASL mechanism of RFC 7628, and the separator of its key-value pairs.
const oauthBearer, pairSeparator = "OAUTHBEARER", "\x01"

// Bearer asks for a token by SASL OAUTHBEARER. It is "" if the client only wants to learn the issuer from RejectBearer.
func (d Dialog) Bearer() (token string, err error) {
	mechanism, message, err := d.c.startSASL("OAUTHBEARER", oauthBearer)
	if err != nil {
		return "", err
	}
	if mechanism != oauthBearer {
		return "", fatal(pgerr.ProtocolViolation, "client selected an invalid SASL authentication mechanism")
	}
	if len(message) == 0 { // the initial response is optional
		d.c.authRequest(authSASLContinue, nil)
		if message, err = d.c.authResponse("SASL"); err != nil {
			return "", err
		}
	}
	return parseBearer(string(message))
}

func errMalformedBearer(detail string) error {
	return fatal(pgerr.ProtocolViolation, "malformed OAUTHBEARER message").WithDetail("%s", detail)
}

func parseBearer(message string) (token string, err error) {
	header, pairs, _ := strings.Cut(message, pairSeparator)
	pairs, terminated := strings.CutSuffix(pairs, pairSeparator+pairSeparator)
	switch {
	case strings.HasPrefix(header, "p"):
		return "", errMalformedBearer("The server does not support channel binding for OAuth, but the client message includes channel binding data.")
	case strings.HasPrefix(header, "n,a="), strings.HasPrefix(header, "y,a="):
		return "", fatal(pgerr.FeatureNotSupported, "client uses authorization identity, but it is not supported")
	case header != "n,," && header != "y,,":
		return "", errMalformedBearer("Message has an invalid GS2 header.")
	case !terminated:
		return "", errMalformedBearer("Message did not contain a final terminator.")
	}
	var values []string
	for pair := range strings.SplitSeq(pairs, pairSeparator) {
		if key, value, ok := strings.Cut(pair, "="); !ok {
			return "", errMalformedBearer("Message contains a key without a value.")
		} else if key == "auth" {
			values = append(values, value)
		}
	}
	if len(values) != 1 {
		return "", errMalformedBearer("Message must contain exactly one auth value.")
	}
	scheme, token, _ := strings.Cut(values[0], " ")
	if token = strings.TrimLeft(token, " "); values[0] != "" && (!strings.EqualFold(scheme, "Bearer") || token == "") {
		return "", errMalformedBearer("The auth value is not a bearer token.")
	}
	return token, nil
}

// RejectBearer sends the challenge that precedes the error, and waits for the client to acknowledge it.
func (d Dialog) RejectBearer(challenge []byte) error {
	d.c.authRequest(authSASLContinue, challenge)
	answer, err := d.c.authResponse("SASL")
	if err == nil && string(answer) != pairSeparator {
		return errMalformedBearer("Client did not send a kvsep response.")
	}
	return err
}
