// Package oauth validates bearer tokens as JWTs signed by an OpenID Connect provider, for the method oauth of pg_hba.conf.
package oauth

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

// leeway allows for the difference between the provider's clock and ours.
const leeway = 30 * time.Second

// algorithms are all asymmetric: with HMAC, a public key could serve as the secret.
var algorithms = []jose.SignatureAlgorithm{jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA}

// identityScopes ask for information and grant nothing. Many providers leave them out of access tokens.
var identityScopes = []string{"openid", "profile", "email", "offline_access"}

// Identity is what a valid token says of its bearer.
type Identity struct {
	User            string
	Roles           []string // nil unless the rule has a roles claim
	Groups          []string
	Issued, Expires time.Time // Issued is zero if the token does not say

	nonce string
}

// Validate checks a token. Errors are meant for the log, and have nothing of a token whose signature is not valid.
func (v *Validator) Validate(ctx context.Context, token string) (Identity, error) {
	return v.validate(ctx, token, false)
}

// ValidateID is Validate for an ID token that was issued to the console.
func (v *Validator) ValidateID(ctx context.Context, token string) (Identity, error) {
	return v.validate(ctx, token, true)
}

func (v *Validator) validate(ctx context.Context, token string, isID bool) (Identity, error) {
	parsed, err := jwt.ParseSigned(token, algorithms)
	if err != nil {
		return Identity{}, errors.New("the token is not a JWT with an RSA, ECDSA or EdDSA signature")
	}
	header := parsed.Headers[0]
	var standard jwt.Claims
	var all map[string]any
	signed := func(key jose.JSONWebKey) bool {
		return (key.Algorithm == "" || key.Algorithm == header.Algorithm) && parsed.Claims(key.Key, &standard, &all) == nil
	}
	if slices.ContainsFunc(v.cache.Load().find(header.KeyID, v.now()), signed) {
		return v.checkClaims(standard, all, isID)
	}
	keys, err := v.refresh(ctx, header.KeyID) // a new key may have no ID, or that of the old one
	if err != nil {
		return Identity{}, err
	}
	if slices.ContainsFunc(keys, signed) {
		return v.checkClaims(standard, all, isID)
	}
	return Identity{}, errors.New("the token is not signed by a key of the issuer, or its claims are malformed")
}

func (v *Validator) checkClaims(standard jwt.Claims, all map[string]any, isID bool) (Identity, error) {
	o := *v.options
	if isID {
		if party, stated := all["azp"]; (stated || len(standard.Audience) > 1) && party != o.ClientID {
			return Identity{}, errors.New("the ID token was issued to another client")
		}
		o.Audience, o.Scope = o.ClientID, "" // SignIn.accept checks the scopes, which an ID token does not have
	}
	if standard.Expiry == nil {
		return Identity{}, errors.New("the token has no expiration time")
	}
	if err := standard.ValidateWithLeeway(jwt.Expected{Issuer: o.Issuer, AnyAudience: jwt.Audience{o.Audience}, Time: v.now()}, leeway); err != nil {
		return Identity{}, err
	}
	if err := checkScopes(o.Scope, strings.Join(append(texts(all["scope"]), texts(all["scp"])...), " ")); err != nil {
		return Identity{}, err
	}
	user, _ := all[o.UserClaim].(string)
	if user == "" || strings.ContainsFunc(user, unicode.IsControl) {
		return Identity{}, fmt.Errorf("the token has no valid claim \"%s\"", o.UserClaim)
	}
	if verified, stated := all["email_verified"]; o.UserClaim == "email" && stated && verified != true && verified != "true" {
		return Identity{}, errors.New("the token's email address is not verified")
	}
	identity := Identity{User: user, Groups: texts(all[o.GroupsClaim]), Issued: standard.IssuedAt.Time(), Expires: standard.Expiry.Time()}
	identity.nonce, _ = all["nonce"].(string)
	if o.RolesClaim != "" {
		identity.Roles = texts(all[o.RolesClaim])
	}
	return identity, nil
}

func checkScopes(required, granted string) error {
	for _, scope := range strings.Fields(required) {
		if !slices.Contains(strings.Fields(granted), scope) && !slices.Contains(identityScopes, scope) {
			return fmt.Errorf("the token lacks the scope \"%s\"", scope)
		}
	}
	return nil
}

// texts returns the strings of a claim that is a string or an array.
func texts(claim any) (list []string) {
	values, isArray := claim.([]any)
	if !isArray {
		values = []any{claim}
	}
	for _, value := range values {
		if text, ok := value.(string); ok {
			list = append(list, text)
		}
	}
	return list
}

// Challenge tells a client without a valid token where to get one (RFC 7628, 3.2.2).
func (v *Validator) Challenge() []byte {
	text, _ := json.Marshal(map[string]string{"status": "invalid_token", "openid-configuration": v.options.Discovery, "scope": v.options.Scope})
	return text
}
