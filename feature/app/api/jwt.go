package api

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"datapunk/ext"
	"datapunk/ingest/format/bom"
	"datapunk/internal/pgerr"
)

const (
	minSecretBytes  = 32
	maxTokenBytes   = 16 << 10
	maxCachedTokens = 1000
	clockSkew       = 30 // seconds
)

// algorithms may mix HMAC and signatures, since go-jose accepts only those that fit the key's type.
var algorithms = []jose.SignatureAlgorithm{jose.HS256, jose.HS384, jose.HS512, jose.RS256, jose.RS384, jose.RS512,
	jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA}

// parseSecret reads an HMAC secret, a JSON Web Key or a JSON Web Key Set.
func parseSecret(secret string) ([]jose.JSONWebKey, error) {
	var set jose.JSONWebKeySet
	switch trimmed := strings.TrimSpace(bom.Decode(secret)); {
	case secret == "":
	case strings.HasPrefix(trimmed, "-----"), strings.HasPrefix(trimmed, "["), strings.HasPrefix(trimmed, "https://"), strings.HasPrefix(trimmed, "http://"):
		// As an HMAC secret, such public text would let anybody sign.
		return nil, pgerr.New(pgerr.FeatureNotSupported, "a PEM key, an array or a URL is not supported as JWT secret").WithHint("Pass the JSON Web Key Set itself.")
	case !strings.HasPrefix(trimmed, "{"):
		set.Keys = []jose.JSONWebKey{{Key: []byte(secret)}}
	case json.Unmarshal([]byte(trimmed), &set) != nil || len(set.Keys) == 0:
		if set.Keys = make([]jose.JSONWebKey, 1); json.Unmarshal([]byte(trimmed), &set.Keys[0]) != nil {
			return nil, pgerr.New(pgerr.InvalidParameterValue, "the JWT secret is not a valid JSON Web Key or Key Set")
		}
	}
	for i, k := range set.Keys {
		if shared, symmetric := k.Key.([]byte); !symmetric {
			set.Keys[i] = k.Public()
		} else if len(shared) < minSecretBytes {
			return nil, pgerr.Newf(pgerr.InvalidParameterValue, "the JWT secret must have at least %d bytes", minSecretBytes)
		}
	}
	return set.Keys, nil
}

// verifier checks tokens, and caches the claims of those with a valid signature.
type verifier struct {
	keys      []jose.JSONWebKey
	audiences []string // a foreign token needs all that are not empty
	// own are the valid signing keys. current, if not nil, is the one that signs.
	own            []jose.JSONWebKey
	current        *jose.JSONWebKey
	hasSigningKeys bool
	fingerprint    [sha256.Size]byte // of keys and own

	mu    sync.Mutex
	cache map[[sha256.Size]byte]*claims
}

func loadVerifier(s ext.Session, o Options) (*verifier, error) {
	keys, err := parseSecret(o.Secret)
	if err != nil {
		return nil, err
	}
	v := &verifier{keys: keys, audiences: []string{o.Audience}, cache: map[[sha256.Size]byte]*claims{}}
	if err := v.loadSigningKeys(s); err != nil {
		return nil, err
	}
	all, err := json.Marshal([][]jose.JSONWebKey{v.keys, v.own})
	v.fingerprint = sha256.Sum256(all)
	return v, err
}

// sharedKey returns the HMAC secret, or nil.
func (v *verifier) sharedKey() []byte {
	for _, k := range v.keys {
		if shared, symmetric := k.Key.([]byte); symmetric {
			return shared
		}
	}
	return nil
}

type claims struct {
	text, role                 string
	audience                   jwt.Audience
	expires, notBefore, issued float64           // Unix seconds
	own                        bool              // a signing key has signed them
	token, verifier            [sha256.Size]byte // the token's hash, and the fingerprint of the keys that have verified it
}

func (v *verifier) verify(token string, now time.Time) (*claims, error) {
	c, err := v.signedClaims(token)
	if err != nil {
		return nil, err
	}
	return v.checkClaims(c, now)
}

// verifyAgain skips the signature if the same keys have verified the earlier claims of the token. Those may be nil.
func (v *verifier) verifyAgain(token string, earlier *claims, now time.Time) (*claims, error) {
	if earlier != nil && earlier.verifier == v.fingerprint && earlier.token == sha256.Sum256([]byte(token)) {
		return v.checkClaims(earlier, now)
	}
	return v.verify(token, now)
}

func (v *verifier) checkClaims(c *claims, now time.Time) (*claims, error) {
	switch {
	case float64(now.Unix()-clockSkew) > c.expires:
		return nil, unauthorized("PGRST303", "JWT expired")
	case float64(now.Unix()+clockSkew) < c.notBefore:
		return nil, unauthorized("PGRST303", "JWT not yet valid")
	case float64(now.Unix()+clockSkew) < c.issued:
		return nil, unauthorized("PGRST303", "JWT issued at future")
	case !c.own && slices.ContainsFunc(v.audiences, func(a string) bool { return a != "" && !c.audience.Contains(a) }):
		return nil, unauthorized("PGRST303", "JWT not in audience")
	default:
		return c, nil
	}
}

func (v *verifier) signedClaims(token string) (*claims, error) {
	hash := sha256.Sum256([]byte(token))
	v.mu.Lock()
	c := v.cache[hash]
	v.mu.Unlock()
	if c != nil {
		return c, nil
	}
	payload, own, err := v.signedPayload(token)
	if err != nil {
		return nil, err
	}
	if c, err = parseClaims(payload); err != nil {
		return nil, unauthorized("PGRST303", "Parsing claims failed: "+err.Error())
	}
	c.own, c.token, c.verifier = own, hash, v.fingerprint
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(v.cache) < maxCachedTokens { // the cache ends with its configuration
		v.cache[hash] = c
	}
	return c, nil
}

func (v *verifier) signedPayload(token string) (payload []byte, own bool, err error) {
	switch parts := strings.Count(token, ".") + 1; {
	case parts != 3:
		return nil, false, unauthorized("PGRST301", fmt.Sprint("Expected 3 parts in JWT; got ", parts))
	case len(token) > maxTokenBytes:
		return nil, false, unauthorized("PGRST301", "JWT is too long")
	case len(v.keys)+len(v.own) == 0:
		return nil, false, unauthorized("PGRST300", "Server lacks JWT secret")
	}
	signed, err := jose.ParseSignedCompact(token, algorithms)
	if err != nil {
		return nil, false, unauthorized("PGRST301", "Wrong or unsupported encoding algorithm")
	}
	header := signed.Signatures[0].Header
	agree := func(a, b string) bool { return a == b || a == "" || b == "" }
	keys := v.keys
	if own = strings.HasPrefix(header.KeyID, signingKeyPrefix); own { // the HMAC secret alone would admit the tokens of a copy
		keys = v.own
	}
	for _, k := range keys {
		if agree(k.KeyID, header.KeyID) && agree(k.Algorithm, header.Algorithm) && agree(k.Use, "sig") {
			if payload, err := signed.Verify(k.Key); err == nil {
				return payload, own, nil
			}
		}
	}
	return nil, false, unauthorized("PGRST301", "No suitable key or wrong key type")
}

// parseClaims avoids a struct, whose fields encoding/json would match in any case.
func parseClaims(payload []byte) (*claims, error) {
	var members map[string]json.RawMessage
	if json.Unmarshal(payload, &members) != nil || members == nil || !utf8.Valid(payload) {
		return nil, errors.New("the claims must be a JSON object")
	}
	c := &claims{text: string(payload), expires: math.Inf(1)}
	for name, field := range map[string]any{"role": &c.role, "aud": &c.audience, "exp": &c.expires, "nbf": &c.notBefore, "iat": &c.issued} {
		if value := members[name]; value != nil && string(value) != "null" && json.Unmarshal(value, field) != nil {
			return nil, fmt.Errorf("the claim %s has the wrong type", name)
		}
	}
	return c, nil
}

func signToken(s ext.Session, args ext.Row) (any, error) {
	c, err := parseClaims([]byte(args.Text(0)))
	if err != nil || c.role == "" {
		return nil, pgerr.New(pgerr.InvalidParameterValue, cmp.Or(err, errors.New("the claims must have a role")).Error())
	}
	if _, err := delegatedRole(s, c.role); err != nil {
		return nil, err
	}
	options, err := loadOptions(s)
	if err != nil {
		return nil, err
	}
	v, err := loadVerifier(s, options)
	if err != nil {
		return nil, err
	}
	rows, err := s.System(`SELECT jsonb_strip_nulls(jsonb_build_object('iat', t, 'exp', t + 3600, 'aud', nullif($3, ''))) || $1::jsonb ||
		jsonb_strip_nulls(jsonb_build_object('exp', extract(epoch FROM to_timestamp(t) + $2::interval)::bigint))
		FROM floor(extract(epoch FROM clock_timestamp())) t`, args[0], asText(args[1]), options.Audience)
	if err != nil {
		return nil, err
	}
	return v.sign([]byte(rows[0].Text(0)))
}

// Sign returns a token with the claims, which are a JSON object.
func (c *Config) Sign(claims []byte) (string, error) { return c.verifier.sign(claims) }

// sign uses the HMAC secret in a database that has never had a signing key.
func (v *verifier) sign(claims []byte) (string, error) {
	key := v.current
	if shared := v.sharedKey(); !v.hasSigningKeys && shared != nil {
		key = &jose.JSONWebKey{Key: shared, Algorithm: string(jose.HS256)}
	}
	if key == nil {
		return "", pgerr.New(pgerr.ObjectNotInPrerequisiteState, "the data API has no HMAC secret or signing key to sign with").
			WithHint("Call datapunk.set_jwt_secret or datapunk.rotate_signing_key.")
	}
	options := new(jose.SignerOptions).WithType("JWT")
	if key.KeyID != "" {
		options.WithHeader("kid", key.KeyID)
	}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.SignatureAlgorithm(key.Algorithm), Key: key.Key}, options)
	if err != nil {
		return "", err
	}
	signed, err := signer.Sign(claims)
	if err != nil {
		return "", err
	}
	token, err := signed.CompactSerialize()
	if len(token) > maxTokenBytes {
		return "", pgerr.Newf(pgerr.ProgramLimitExceeded, "a token can have at most %d bytes", maxTokenBytes)
	}
	return token, err
}
