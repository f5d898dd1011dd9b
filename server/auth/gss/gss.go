// Package gss accepts Kerberos 5 contexts of GSSAPI (RFC 4121) with a keytab, for the method gss of pg_hba.conf.
package gss

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/asnAppTag"
	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

const (
	clockSkew = 5 * time.Minute
	// maxSeen limits the logins within twice the clock skew, for which time each is remembered.
	maxSeen = 1 << 18
	// The token identifiers of RFC 4121, 4.1.
	requestID, replyID = "\x01\x00", "\x02\x00"
)

var (
	mechanism = asn1.ObjectIdentifier{1, 2, 840, 113554, 1, 2, 2}
	ciphers   = []int32{etypeID.AES128_CTS_HMAC_SHA1_96, etypeID.AES256_CTS_HMAC_SHA1_96, etypeID.AES128_CTS_HMAC_SHA256_128, etypeID.AES256_CTS_HMAC_SHA384_192}
)

// Acceptor has the replay cache. The zero value is ready for use.
type Acceptor struct {
	mu                sync.Mutex
	current, previous map[[16]byte]struct{} // hashes of authenticators
	rotated           time.Time
}

// Context is an accepted one.
type Context struct {
	Name, Realm string // of the client
	Reply       []byte // for mutual authentication, or nil if the client wants none
}

// Accept verifies a client's first token against any principal in the keytab. Errors are meant for the log.
func (a *Acceptor) Accept(keytabFile string, token []byte, client net.IP, now time.Time) (c Context, err error) {
	defer func() {
		if recover() != nil { // gokrb5 does not check all lengths
			c, err = Context{}, errors.New("malformed Kerberos token or keytab")
		}
	}()
	keys, err := readKeytab(keytabFile)
	if err != nil {
		return c, err
	}
	request, err := parseRequest(token)
	if err != nil {
		return c, err
	}
	if ok, err := request.Verify(keyFor(request.Ticket, keys), clockSkew, types.HostAddressFromNetIP(client), nil); !ok {
		return c, fmt.Errorf("accepting GSS security context failed: %.300q", fmt.Sprint(err))
	}
	// The name is the ticket's: the client writes the authenticator, whose realm Verify does not compare.
	ticket := request.Ticket.DecryptedEncPart
	switch {
	case request.Authenticator.Cksum.CksumType != chksumtype.GSSAPI || request.Authenticator.CRealm != ticket.CRealm:
		return c, errors.New("the authenticator is not one of GSSAPI for this ticket")
	case len(ticket.Transited.Contents) > 0 && !types.IsFlagSet(&ticket.Flags, flags.TransitedPolicyChecked):
		return c, errors.New("the KDC has not checked the realms that the ticket passed")
	case strings.ContainsAny(strings.Join(ticket.CName.NameString, "")+ticket.CRealm, "/@\x00\n"):
		return c, errors.New("the principal has a separator within a component")
	}
	if err := a.remember(request.EncryptedAuthenticator.Cipher, now); err != nil {
		return c, err
	}
	c.Name, c.Realm = ticket.CName.PrincipalNameString(), ticket.CRealm
	if types.IsFlagSet(&request.APOptions, flags.APOptionMutualRequired) {
		c.Reply, err = reply(request)
	}
	return c, err
}

func readKeytab(file string) (*keytab.Keytab, error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("could not read the keytab: %w", err)
	}
	keys := keytab.New()
	if keys.Unmarshal(content) != nil { // its errors quote the keys
		return nil, fmt.Errorf("\"%s\" is not a valid keytab", file)
	}
	return keys, nil
}

// keyFor returns a keytab in which the key that decrypts a ticket has the ticket's name and version, or else keys. Like MIT Kerberos it
// tries every key of the cipher, since hand-made keytabs have arbitrary versions and a service may have aliases.
func keyFor(ticket messages.Ticket, keys *keytab.Keytab) *keytab.Keytab {
	for _, e := range keys.Entries {
		if e.Key.KeyType == ticket.EncPart.EType && ticket.Decrypt(e.Key) == nil {
			e.Principal.Realm, e.Principal.Components, e.KVNO = ticket.Realm, ticket.SName.NameString, uint32(ticket.EncPart.KVNO)
			found := keytab.New()
			found.Entries = append(found.Entries, e)
			return found
		}
	}
	return keys
}

func parseRequest(token []byte) (*messages.APReq, error) {
	var oid asn1.ObjectIdentifier
	rest, err := asn1.UnmarshalWithParams(token, &oid, "application,explicit,tag:0")
	if err != nil || !oid.Equal(mechanism) || !strings.HasPrefix(string(rest), requestID) {
		return nil, errors.New("the token is not a Kerberos 5 request; SPNEGO and NTLM are not supported")
	}
	request := new(messages.APReq)
	if request.Unmarshal(rest[len(requestID):]) != nil {
		return nil, errors.New("malformed Kerberos request")
	}
	if !slices.Contains(ciphers, request.Ticket.EncPart.EType) || !slices.Contains(ciphers, request.EncryptedAuthenticator.EType) {
		return nil, errors.New("only AES encryption types are supported")
	}
	return request, nil
}

// remember fails for an authenticator that was used before.
func (a *Acceptor) remember(authenticator []byte, now time.Time) error {
	sum := sha256.Sum256(authenticator)
	key := [16]byte(sum[:16])
	a.mu.Lock()
	defer a.mu.Unlock()
	if now.Sub(a.rotated) > 2*clockSkew {
		a.current, a.previous, a.rotated = map[[16]byte]struct{}{}, a.current, now
	}
	_, recent := a.current[key]
	if _, older := a.previous[key]; recent || older {
		return errors.New("the request is a replay")
	}
	if len(a.current) >= maxSeen {
		return errors.New("the replay cache is full")
	}
	a.current[key] = struct{}{}
	return nil
}

// reply returns the token with the KRB_AP_REP of RFC 4120, 3.2.4.
func reply(request *messages.APReq) ([]byte, error) {
	sent := request.Authenticator
	part, err := asn1.Marshal(messages.EncAPRepPart{CTime: sent.CTime, Cusec: sent.Cusec, SequenceNumber: sent.SeqNumber})
	if err != nil {
		return nil, err
	}
	sealed, err := crypto.GetEncryptedData(asn1tools.AddASNAppTag(part, asnAppTag.EncAPRepPart), request.Ticket.DecryptedEncPart.Key, keyusage.AP_REP_ENCPART, 0)
	if err != nil {
		return nil, err
	}
	message, err := asn1.Marshal(messages.APRep{PVNO: iana.PVNO, MsgType: msgtype.KRB_AP_REP, EncPart: sealed})
	if err != nil {
		return nil, err
	}
	oid, err := asn1.Marshal(mechanism)
	return asn1tools.AddASNAppTag(slices.Concat(oid, []byte(replyID), asn1tools.AddASNAppTag(message, asnAppTag.APREP)), 0), err
}
