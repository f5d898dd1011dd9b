// Package oauth validates bearer tokens as JWTs signed by an OpenID Connect provider, for the method oauth of pg_hba.conf.
package oauth

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/go-jose/go-jose/v4/jwt"

	"datapunk/server/auth/hba"
	"datapunk/server/auth/oidc"
)

// Validator validates the tokens for one rule.
type Validator struct {
	options   *hba.OAuth
	now       func() time.Time
	transport *http.Transport
	issuer    *oidc.Issuer
}

// New returns a validator. It fetches nothing before the first token.
func New(o *hba.OAuth, now func() time.Time) *Validator {
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{RootCAs: o.Roots},
		TLSHandshakeTimeout: oidc.Timeout, DisableKeepAlives: true}
	return &Validator{o, now, transport, oidc.New(o.Issuer, o.Discovery, transport, now)}
}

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
	standard, all, err := v.issuer.Verify(ctx, token)
	if err != nil {
		return Identity{}, err
	}
	return v.checkClaims(standard, all, isID)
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
	if err := standard.ValidateWithLeeway(jwt.Expected{Issuer: o.Issuer, AnyAudience: jwt.Audience{o.Audience}, Time: v.now()}, oidc.Leeway); err != nil {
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
