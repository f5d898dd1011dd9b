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
	switch trimmed := strings.TrimSpace(strings.TrimPrefix(secret, "\ufeff")); {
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
	keys     []jose.JSONWebKey
	audience string

	mu    sync.Mutex
	cache map[[sha256.Size]byte]*claims
}

func newVerifier(secret, audience string) (*verifier, error) {
	keys, err := parseSecret(secret)
	return &verifier{keys: keys, audience: audience, cache: map[[sha256.Size]byte]*claims{}}, err
}

type claims struct {
	text, role                 string
	audience                   jwt.Audience
	expires, notBefore, issued float64 // Unix seconds
}

func (v *verifier) verify(token string, now time.Time) (*claims, error) {
	switch c, err := v.signedClaims(token); {
	case err != nil:
		return nil, err
	case float64(now.Unix()-clockSkew) > c.expires:
		return nil, unauthorized("PGRST303", "JWT expired")
	case float64(now.Unix()+clockSkew) < c.notBefore:
		return nil, unauthorized("PGRST303", "JWT not yet valid")
	case float64(now.Unix()+clockSkew) < c.issued:
		return nil, unauthorized("PGRST303", "JWT issued at future")
	case v.audience != "" && !c.audience.Contains(v.audience):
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
	payload, err := v.signedPayload(token)
	if err != nil {
		return nil, err
	}
	if c, err = parseClaims(payload); err != nil {
		return nil, unauthorized("PGRST303", "Parsing claims failed: "+err.Error())
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(v.cache) < maxCachedTokens { // the cache ends with its configuration
		v.cache[hash] = c
	}
	return c, nil
}

func (v *verifier) signedPayload(token string) ([]byte, error) {
	switch parts := strings.Count(token, ".") + 1; {
	case parts != 3:
		return nil, unauthorized("PGRST301", fmt.Sprint("Expected 3 parts in JWT; got ", parts))
	case len(token) > maxTokenBytes:
		return nil, unauthorized("PGRST301", "JWT is too long")
	case len(v.keys) == 0:
		return nil, unauthorized("PGRST300", "Server lacks JWT secret")
	}
	signed, err := jose.ParseSignedCompact(token, algorithms)
	if err != nil {
		return nil, unauthorized("PGRST301", "Wrong or unsupported encoding algorithm")
	}
	header := signed.Signatures[0].Header
	agree := func(a, b string) bool { return a == b || a == "" || b == "" }
	for _, k := range v.keys {
		if agree(k.KeyID, header.KeyID) && agree(k.Algorithm, header.Algorithm) && agree(k.Use, "sig") {
			if payload, err := signed.Verify(k.Key); err == nil {
				return payload, nil
			}
		}
	}
	return nil, unauthorized("PGRST301", "No suitable key or wrong key type")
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
	signer, err := newSigner(options.Secret)
	if err != nil {
		return nil, err
	}
	rows, err := s.System(`SELECT jsonb_strip_nulls(jsonb_build_object('iat', t, 'exp', t + 3600, 'aud', nullif($3, ''))) || $1::jsonb ||
		jsonb_strip_nulls(jsonb_build_object('exp', t + extract(epoch FROM $2::interval)::bigint))
		FROM floor(extract(epoch FROM clock_timestamp())) t`, args[0], asText(args[1]), options.Audience)
	if err != nil {
		return nil, err
	}
	signed, err := signer.Sign([]byte(rows[0].Text(0)))
	if err != nil {
		return nil, err
	}
	return signed.CompactSerialize()
}

func newSigner(secret string) (jose.Signer, error) {
	keys, err := parseSecret(secret)
	if err != nil {
		return nil, err
	}
	at := slices.IndexFunc(keys, func(k jose.JSONWebKey) bool { _, symmetric := k.Key.([]byte); return symmetric })
	if at < 0 {
		return nil, pgerr.New(pgerr.ObjectNotInPrerequisiteState, "the data API has no HMAC secret").WithHint("Call datapunk.set_jwt_secret.")
	}
	return jose.NewSigner(jose.SigningKey{Algorithm: jose.HS256, Key: keys[at].Key}, new(jose.SignerOptions).WithType("JWT"))
}
