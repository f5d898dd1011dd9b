package oauth

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"

	"golang.org/x/oauth2"

	"datapunk/internal/sliceutil"
	"datapunk/server/auth/oidc"
)

// The authorization code flow of OpenID Connect, for the console. The browser keeps the PKCE verifier, and state and nonce are
// hashes of it. So the node stores nothing for a user who is not authenticated, and any node can finish what another began.

func stateOf(verifier string) string { return oauth2.S256ChallengeFromVerifier("state " + verifier) }
func nonceOf(verifier string) string { return oauth2.S256ChallengeFromVerifier("nonce " + verifier) }

func (v *Validator) client(ctx context.Context, redirect string) (*oauth2.Config, error) {
	m, err := v.issuer.Endpoints(ctx)
	if err != nil {
		return nil, err
	}
	o := v.options
	c := &oauth2.Config{ClientID: o.ClientID, ClientSecret: o.ClientSecret, RedirectURL: redirect, Scopes: strings.Fields(o.Scope),
		Endpoint: oauth2.Endpoint{AuthURL: m.Authorization, TokenURL: m.Token}}
	if o.ClientSecret == "" {
		c.Endpoint.AuthStyle = oauth2.AuthStyleInParams
	}
	c.Scopes = sliceutil.AppendUnique(c.Scopes, "openid")
	return c, nil
}

// withHTTP gives the package oauth2 a client with the rule's roots, a timeout, and no redirects.
func (v *Validator) withHTTP(ctx context.Context) context.Context {
	return context.WithValue(ctx, oauth2.HTTPClient, &http.Client{Transport: v.transport, Timeout: oidc.Timeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }})
}

// Begin returns the issuer's URL to which the browser goes, and the verifier that it keeps for Finish.
func (v *Validator) Begin(ctx context.Context, redirect string) (url, verifier string, err error) {
	c, err := v.client(ctx, redirect)
	if err != nil {
		return "", "", err
	}
	verifier = oauth2.GenerateVerifier()
	return c.AuthCodeURL(stateOf(verifier), oauth2.S256ChallengeOption(verifier), oauth2.SetAuthURLParam("nonce", nonceOf(verifier))), verifier, nil
}

// SignIn has the tokens of a user who has signed in.
type SignIn struct {
	validator *Validator
	client    *oauth2.Config

	mu                    sync.Mutex
	identity              Identity
	idToken, refreshToken string
}

// Finish redeems the code with which the browser has come back.
func (v *Validator) Finish(ctx context.Context, redirect, verifier, state, code string) (*SignIn, Identity, error) {
	if verifier == "" || state != stateOf(verifier) {
		return nil, Identity{}, errors.New("the state is not that of a sign-in which this browser began")
	}
	c, err := v.client(ctx, redirect)
	if err != nil {
		return nil, Identity{}, err
	}
	s := &SignIn{validator: v, client: c}
	tokens, err := c.Exchange(v.withHTTP(ctx), code, oauth2.VerifierOption(verifier))
	if err == nil {
		err = s.accept(ctx, tokens)
	}
	if err == nil && s.identity.nonce != nonceOf(verifier) {
		err = errors.New("the ID token has a wrong nonce")
	}
	return s, s.identity, err
}

func (s *SignIn) accept(ctx context.Context, tokens *oauth2.Token) error {
	if granted, stated := tokens.Extra("scope").(string); stated { // else it is as requested (RFC 6749, 5.1)
		if err := checkScopes(s.validator.options.Scope, granted); err != nil {
			return err
		}
	}
	idToken, _ := tokens.Extra("id_token").(string)
	identity, err := s.validator.ValidateID(ctx, idToken)
	if err == nil {
		s.identity, s.idToken, s.refreshToken = identity, idToken, tokens.RefreshToken
	}
	return err
}

// Token returns the ID token, which it renews when it has expired if the issuer has given a refresh token.
func (s *SignIn) Token(ctx context.Context) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refreshToken == "" || s.validator.now().Before(s.identity.Expires) {
		return s.idToken, nil
	}
	ctx = s.validator.withHTTP(context.WithoutCancel(ctx)) // a refresh token may work only once
	tokens, err := s.client.TokenSource(ctx, &oauth2.Token{RefreshToken: s.refreshToken}).Token()
	if err == nil {
		err = s.accept(ctx, tokens)
	}
	if err != nil {
		return "", fmt.Errorf("could not renew the ID token: %w", err)
	}
	return s.idToken, nil
}
