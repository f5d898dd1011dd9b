// Package oidc verifies the signatures of an OpenID Connect provider's tokens with go-oidc. It adds what that lacks: keys expire and
// serve only their declared use and algorithm, and fetches are limited in rate and size.
package oidc

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	gooidc "github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"datapunk/server/auth/hba"
)

const (
	// Timeout limits each exchange with a provider.
	Timeout = 10 * time.Second
	// Leeway allows for the difference between the provider's clock and ours.
	Leeway = 30 * time.Second

	keyLifetime   = 5 * time.Minute
	fetchInterval = 5 * time.Second // so that clients cannot make the node flood the provider
	maxDocument   = 1 << 20
)

// algorithms are all asymmetric: with HMAC, a public key could serve as the secret.
var algorithms = []jose.SignatureAlgorithm{jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA}

// Issuer is a provider.
type Issuer struct {
	name, discovery string
	transport       http.RoundTripper
	now             func() time.Time
	current         atomic.Pointer[provider]
	fetching        chan struct{}       // locks recent; waiting for it can be cancelled
	recent          map[string]document // by URL
}

// Metadata is the issuer's discovery document.
type Metadata struct {
	Issuer        string `json:"issuer"`
	Keys          string `json:"jwks_uri"`
	Authorization string `json:"authorization_endpoint"`
	Token         string `json:"token_endpoint"`
	UserInfo      string `json:"userinfo_endpoint"`
}

// provider is the result of a discovery. Its keys are dropped with it after keyLifetime.
type provider struct {
	Metadata
	keys       map[string]*gooidc.RemoteKeySet // by algorithm
	discovered time.Time
}

type document struct {
	body    []byte
	err     error
	fetched time.Time
}

// New returns the issuer of a name, with the URL of its discovery document. It fetches nothing before its first use.
func New(name, discovery string, transport http.RoundTripper, now func() time.Time) *Issuer {
	return &Issuer{name: name, discovery: discovery, transport: transport, now: now, fetching: make(chan struct{}, 1), recent: map[string]document{}}
}

// SecureURL reports whether a URL uses HTTPS, or HTTP to a loopback address.
func SecureURL(text string) bool { return hba.SecureURL(text) }

// Endpoints returns the discovery document for the authorization code flow.
func (v *Issuer) Endpoints(ctx context.Context) (Metadata, error) {
	p, err := v.discover(context.WithoutCancel(ctx)) // a failed fetch is cached, so a browser that leaves must not cancel it
	if err != nil {
		return Metadata{}, err
	} else if !SecureURL(p.Authorization) || !SecureURL(p.Token) {
		return Metadata{}, errors.New("the issuer's authorization_endpoint and token_endpoint must use HTTPS")
	}
	return p.Metadata, nil
}

// Verify returns the claims of a token that the issuer has signed. The caller has to check them.
func (v *Issuer) Verify(ctx context.Context, token string) (standard jwt.Claims, all map[string]any, err error) {
	parsed, err := jwt.ParseSigned(token, algorithms)
	if err != nil {
		return standard, nil, errors.New("the token is not a JWT with an RSA, ECDSA or EdDSA signature")
	}
	p, err := v.discover(ctx)
	if err != nil {
		return standard, nil, err
	}
	if _, err = p.keys[parsed.Headers[0].Algorithm].VerifySignature(ctx, token); errors.Unwrap(err) != nil { // only a failed fetch has a cause
		return standard, nil, fmt.Errorf("could not fetch the issuer's keys: %.500s", err)
	} else if err != nil || parsed.UnsafeClaimsWithoutVerification(&standard, &all) != nil {
		return standard, nil, errors.New("the token is not signed by a key of the issuer, or its claims are malformed")
	}
	return standard, all, nil
}

func (v *Issuer) discover(ctx context.Context) (*provider, error) {
	if p := v.current.Load(); p != nil && v.now().Sub(p.discovered) < keyLifetime {
		return p, nil
	}
	p := &provider{keys: map[string]*gooidc.RemoteKeySet{}, discovered: v.now()}
	ctx = gooidc.ClientContext(ctx, &http.Client{Transport: (*limitedTransport)(v), Timeout: Timeout})
	// The document may be at any URL, so the path that the library appends becomes a fragment, and the issuer is compared here.
	found, err := gooidc.NewProvider(gooidc.InsecureIssuerURLContext(ctx, v.name), v.discovery+"#")
	if err == nil {
		err = found.Claims(&p.Metadata)
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("could not discover the issuer: %.500s", err)
	case p.Issuer != v.name:
		return nil, fmt.Errorf("the discovery document is of the issuer %.200q", p.Issuer)
	case !SecureURL(p.Keys):
		return nil, fmt.Errorf("jwks_uri %.200q must use HTTPS", p.Keys)
	}
	for _, algorithm := range algorithms {
		client := &http.Client{Transport: keyFilter{(*limitedTransport)(v), string(algorithm)}, Timeout: Timeout}
		p.keys[string(algorithm)] = gooidc.NewRemoteKeySet(gooidc.ClientContext(ctx, client), p.Keys)
	}
	v.current.Store(p)
	return p, nil
}

// keyFilter reduces a key set to the public keys that may verify the signatures of an algorithm (RFC 7517, sections 4.2 and 4.4).
// It drops malformed keys too, for which the library would refuse the whole set.
type keyFilter struct {
	transport http.RoundTripper
	algorithm string
}

func (f keyFilter) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := f.transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if err := json.NewDecoder(response.Body).Decode(&set); err != nil {
		return nil, err
	}
	set.Keys = slices.DeleteFunc(set.Keys, func(text json.RawMessage) bool {
		var key jose.JSONWebKey
		return key.UnmarshalJSON(text) != nil || !key.IsPublic() || cmp.Or(key.Use, "sig") != "sig" || cmp.Or(key.Algorithm, f.algorithm) != f.algorithm
	})
	body, err := json.Marshal(set)
	if err != nil {
		return nil, err
	}
	return responseOf(body), nil
}

func responseOf(body []byte) *http.Response {
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(bytes.NewReader(body))}
}

// limitedTransport repeats its result for a URL during fetchInterval. It refuses a redirect, which could lead away from HTTPS.
type limitedTransport Issuer

func (t *limitedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	select {
	case t.fetching <- struct{}{}:
		defer func() { <-t.fetching }()
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
	maps.DeleteFunc(t.recent, func(_ string, d document) bool { return t.now().Sub(d.fetched) >= fetchInterval })
	d, found := t.recent[r.URL.String()]
	if !found {
		d.body, d.err = t.fetch(r)
		d.fetched = t.now()
		t.recent[r.URL.String()] = d
	}
	if d.err != nil {
		return nil, d.err
	}
	return responseOf(d.body), nil
}

func (t *limitedTransport) fetch(r *http.Request) ([]byte, error) {
	response, err := t.transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("status %d", response.StatusCode)
	}
	return io.ReadAll(io.LimitReader(response.Body, maxDocument))
}
