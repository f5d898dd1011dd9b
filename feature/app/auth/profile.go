package auth

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/go-jose/go-jose/v4/jwt"
	"golang.org/x/oauth2"

	"datapunk/server/auth/oidc"
)

const maxClaimBytes = 500

// profile is what a provider says of a user.
type profile struct {
	provider, subject, email string
	verified                 bool
	data                     object // for identity_data and user_metadata
}

// newProfile reads the standard claims of OpenID Connect.
func newProfile(p *provider, claims object) (*profile, error) {
	says := func(name string) bool { return claims[name] == true || claims[name] == "true" }
	who := &profile{provider: p.name, subject: claims.text("sub"), verified: p.TrustEmail || says("email_verified") || p.name == "azure" && says("xms_edov")}
	if who.subject == "" || len(who.subject) > 255 || cleanText(who.subject) != who.subject {
		return nil, errors.New("the provider has sent no valid subject")
	}
	if email := claims.text("email"); isEmail(email) {
		who.email = strings.ToLower(email)
	} else if who.verified = false; email != "" {
		return nil, errors.New("the provider has sent an address that is not supported")
	}
	who.data = object{"provider_id": who.subject, "email_verified": who.verified, "phone_verified": false}
	for name, claim := range map[string]string{"sub": "sub", "iss": "iss", "email": "email", "name": "name", "full_name": "name", "given_name": "given_name",
		"family_name": "family_name", "picture": "picture", "avatar_url": "picture", "preferred_username": "preferred_username", "user_name": "preferred_username"} {
		if value := claims.text(claim); value != "" && len(value) <= maxClaimBytes {
			who.data[name] = cleanText(value)
		}
	}
	return who, nil
}

// checkIDToken returns the claims of a valid ID token. nonce is empty if the token must have none.
func (c *call) checkIDToken(p *provider, token, nonce string) (object, error) {
	standard, all, err := c.issuer(p).Verify(context.WithoutCancel(c.ctx), token) // a failed fetch is cached, and has its own deadline
	if err != nil {
		return nil, err
	}
	claims := object(all)
	if p.URL == presets["google"] && "https://"+standard.Issuer == p.URL { // Google uses both forms
		standard.Issuer = p.URL
	}
	expected := jwt.Expected{Issuer: strings.ReplaceAll(p.URL, anyTenant, claims.text("tid")), AnyAudience: p.ClientIDs, Time: c.Host.Now()}
	switch {
	case standard.Expiry == nil:
		return nil, errors.New("the ID token has no expiration time")
	case len(standard.Audience) > 1 && !slices.Contains(p.ClientIDs, claims.text("azp")):
		return nil, errors.New("the ID token was issued to another client")
	case !equal(claims.text("nonce"), nonce):
		return nil, errors.New("the ID token has a wrong nonce")
	}
	return claims, standard.ValidateWithLeeway(expected, oidc.Leeway)
}

// fetchProfile identifies the user to whom the provider has issued tokens.
func (c *call) fetchProfile(p *provider, tokens *oauth2.Token, nonce string) (*profile, error) {
	if !p.isOIDC() {
		return c.fetchGitHubProfile(p, tokens.AccessToken)
	}
	idToken, _ := tokens.Extra("id_token").(string)
	claims, err := c.checkIDToken(p, idToken, nonce)
	if err != nil {
		return nil, err
	}
	endpoints, err := c.issuer(p).Endpoints(c.ctx)
	if err != nil {
		return nil, err
	}
	if claims["email"] == nil && endpoints.UserInfo != "" {
		var more object
		if err := c.fetch(endpoints.UserInfo, tokens.AccessToken, &more); err != nil {
			return nil, err
		}
		if more.text("sub") != claims.text("sub") {
			return nil, errors.New("the provider's user information is of another subject")
		}
		claims = claims.with(object{"email_verified": nil, "xms_edov": nil}).with(more)
	}
	return newProfile(p, claims)
}

func (c *call) fetchGitHubProfile(p *provider, accessToken string) (*profile, error) {
	base := strings.TrimSuffix(p.URL, "/") + "/api/v3"
	if p.URL == presets["github"] {
		base = "https://api.github.com"
	}
	var account struct {
		ID          json.Number
		Login, Name string
		Picture     string `json:"avatar_url"`
	}
	var addresses []struct {
		Email             string
		Primary, Verified bool
	}
	if err := c.fetch(base+"/user", accessToken, &account); err != nil {
		return nil, err
	}
	if err := c.fetch(base+"/user/emails", accessToken, &addresses); err != nil {
		return nil, err
	}
	claims := object{"iss": base, "sub": account.ID.String(), "name": cmp.Or(account.Name, account.Login), "preferred_username": account.Login, "picture": account.Picture}
	for _, a := range addresses {
		if a.Primary {
			claims["email"], claims["email_verified"] = a.Email, a.Verified
		}
	}
	return newProfile(p, claims)
}
