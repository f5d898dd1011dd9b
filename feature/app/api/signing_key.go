package api

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rsa"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/go-jose/go-jose/v4"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types/datetime"
)

const (
	signingKeyPrefix = "datapunk-"
	maxSigningKeys   = 20
	defaultGrace     = 24 * time.Hour
)

// signingKey is an element of the option signing_keys. The last one is current, and signs only in its own installation, so that no
// token of a copy is valid in its parent.
type signingKey struct {
	ID           string    `json:"id"`
	Algorithm    string    `json:"algorithm"`
	Installation string    `json:"installation"`
	Created      time.Time `json:"created"`
	Expires      time.Time `json:"expires,omitzero"`
	// Key is private while it is current. It is nil for HS256, which uses the HMAC secret.
	Key *jose.JSONWebKey `json:"key"`
}

// readSigningKeys leaves out those that have expired.
func readSigningKeys(s ext.Session, sql string) (keys []signingKey, now time.Time, err error) {
	rows, err := systemIfInstalled(s, sql)
	if len(rows) == 0 {
		return nil, now, err
	}
	now, _ = rows[0][1].(time.Time)
	err = json.Unmarshal([]byte(rows[0].Text(0)), &keys)
	return slices.DeleteFunc(keys, func(k signingKey) bool { return !k.Expires.IsZero() && !now.Before(k.Expires) }), now, err
}

func signingKeys(s ext.Session) ([]signingKey, error) {
	keys, _, err := readSigningKeys(s, "SELECT value, clock_timestamp() FROM datapunk_api.options WHERE name = 'signing_keys'")
	return keys, err
}

func lockSigningKeys(s ext.Session) ([]signingKey, time.Time, error) {
	return readSigningKeys(s, `INSERT INTO datapunk_api.options AS o VALUES ('signing_keys', '[]')
		ON CONFLICT (name) DO UPDATE SET value = o.value RETURNING value, clock_timestamp()`)
}

func storeSigningKeys(s ext.Session, keys []signingKey) error {
	if err := pruneIssuers(s); err != nil {
		return err
	}
	text, err := json.Marshal(keys)
	if err == nil { // the alias makes the logs hide the parameter
		_, err = s.System("UPDATE datapunk_api.options AS update_secret SET value = $1::jsonb WHERE name = 'signing_keys'", string(text))
	}
	return err
}

func (v *verifier) loadSigningKeys(s ext.Session) error {
	keys, err := signingKeys(s)
	if err != nil {
		return err
	}
	if v.hasSigningKeys = len(keys) > 0; !v.hasSigningKeys {
		return v.loadBranchKey(s)
	}
	here, err := ext.Installation(s, extension)
	for _, k := range keys {
		private := jose.JSONWebKey{KeyID: k.ID, Algorithm: k.Algorithm, Use: "sig"}
		if k.Key != nil {
			private.Key = k.Key.Key
			v.own = append(v.own, private.Public())
		} else if shared := v.sharedKey(); shared != nil {
			private.Key = shared
			v.own = append(v.own, private)
		}
		if k.Expires.IsZero() && k.Installation == here && private.Key != nil {
			v.current = &private
		}
	}
	return err
}

// loadBranchKey makes a branch without signing keys use the HMAC secret under a key ID that its parent does not know.
func (v *verifier) loadBranchKey(s ext.Session) error {
	c, err := s.Catalog()
	if shared := v.sharedKey(); err == nil && shared != nil && mainOf(c) != nil {
		id := fmt.Sprint(signingKeyPrefix, "branch-", c.Database())
		v.current = &jose.JSONWebKey{KeyID: id, Algorithm: string(jose.HS256), Key: shared}
		v.own, v.hasSigningKeys = []jose.JSONWebKey{*v.current}, true
	}
	return err
}

// PublicKeys returns the keys with which others can verify the tokens of Sign.
func (c *Config) PublicKeys() []jose.JSONWebKey {
	return slices.DeleteFunc(append([]jose.JSONWebKey{}, c.verifier.own...), func(k jose.JSONWebKey) bool { return !k.IsPublic() })
}

// EnsureSigningKey gives the database a signing key of its own, unless it has one. The caller has to be a superuser.
func EnsureSigningKey(s ext.Session) error {
	if err := s.Install(extension); err != nil {
		return err
	}
	keys, _, err := lockSigningKeys(s)
	if err != nil {
		return err
	}
	here, err := ext.Installation(s, extension)
	if err == nil && (len(keys) == 0 || keys[len(keys)-1].Installation != here) {
		InvalidateAtEnd(s)
		_, err = rotateSigningKey(s, ext.Row{nil, nil})
	}
	return err
}

func renewCopiedSigningKey(s ext.Session) error {
	if keys, err := signingKeys(s); len(keys) == 0 {
		return err
	}
	return EnsureSigningKey(s)
}

func rotateSigningKey(s ext.Session, args ext.Row) (any, error) {
	grace, given := args[0].(ext.Interval)
	switch {
	case !s.Superuser():
		return nil, pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to configure the data API")
	case grace.Duration(30) < 0:
		return nil, pgerr.New(pgerr.InvalidParameterValue, "grace must not be negative")
	case !given:
		grace.Micros = defaultGrace.Microseconds()
	}
	keys, now, err := lockSigningKeys(s)
	if err != nil {
		return nil, err
	}
	end, err := datetime.TimestampOf(now).Add(datetime.Interval(grace))
	if err != nil {
		return nil, err
	}
	algorithm := string(jose.ES256)
	if len(keys) > 0 {
		previous := &keys[len(keys)-1]
		if algorithm, previous.Expires = previous.Algorithm, end.GoTime(); previous.Key != nil {
			previous.Key = new(previous.Key.Public())
		}
	}
	if len(keys) >= maxSigningKeys {
		return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "a database can have at most %d signing keys", maxSigningKeys).WithHint("Call datapunk.revoke_signing_key.")
	}
	key, err := newSigningKey(s, cmp.Or(args.Text(1), algorithm), now)
	if err != nil {
		return nil, err
	}
	if err := storeSigningKeys(s, append(keys, key)); err != nil {
		return nil, err
	}
	return key.ID, recordIssuer(s, key.ID)
}

func newSigningKey(s ext.Session, algorithm string, now time.Time) (k signingKey, err error) {
	random, id := entropy{s.Env().Random}, make([]byte, 12)
	random.Bytes(id)
	k = signingKey{ID: signingKeyPrefix + hex.EncodeToString(id), Algorithm: algorithm, Created: now, Key: new(jose.JSONWebKey)}
	switch jose.SignatureAlgorithm(algorithm) {
	case jose.ES256:
		k.Key.Key, err = ecdsa.GenerateKey(elliptic.P256(), random)
	case jose.RS256:
		k.Key.Key, err = rsa.GenerateKey(random, 2048)
	case jose.HS256:
		k.Key, err = nil, requireSharedKey(s)
	default:
		err = pgerr.Newf(pgerr.FeatureNotSupported, "signing algorithm %q is not supported", algorithm).WithHint("Use ES256, RS256 or HS256.")
	}
	if err == nil {
		k.Installation, err = ext.Installation(s, extension)
	}
	return k, err
}

func requireSharedKey(s ext.Session) error {
	options, err := loadOptions(s)
	if err != nil {
		return err
	}
	keys, err := parseSecret(options.Secret)
	if err == nil && (&verifier{keys: keys}).sharedKey() == nil {
		return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "the data API has no HMAC secret").WithHint("Call datapunk.set_jwt_secret.")
	}
	return err
}

// entropy is an io.Reader of the operating system's generator.
type entropy struct{ function.Random }

func (e entropy) Read(b []byte) (int, error) {
	e.Bytes(b)
	return len(b), nil
}

func revokeSigningKey(s ext.Session, args ext.Row) error {
	keys, _, err := lockSigningKeys(s)
	switch at := slices.IndexFunc(keys, func(k signingKey) bool { return k.ID == args.Text(0) }); {
	case err != nil:
		return err
	case at < 0:
		return pgerr.Newf(pgerr.UndefinedObject, "signing key %q does not exist", args[0])
	case at == len(keys)-1:
		return pgerr.Newf(pgerr.ObjectInUse, "signing key %q is in use", args[0]).WithHint("Call datapunk.rotate_signing_key with a grace of 0.")
	default:
		return storeSigningKeys(s, slices.Delete(keys, at, at+1))
	}
}

func signingKeyRows(s ext.Session, _ func(string) bool) (rows []ext.Row, err error) {
	keys, err := signingKeys(s)
	for _, k := range keys {
		rows = append(rows, ext.Row{k.ID, k.Algorithm, k.Created, k.Expires})
	}
	return rows, err
}
