// Package oidc discovers an OpenID Connect provider, caches its keys, and verifies the signatures of its tokens.
package oidc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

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
	cache           atomic.Pointer[keyCache]
	fetching        chan struct{} // a lock for which waiting can be cancelled
}

// Metadata is the issuer's discovery document.
type Metadata struct {
	Issuer        string `json:"issuer"`
	Keys          string `json:"jwks_uri"`
	Authorization string `json:"authorization_endpoint"`
	Token         string `json:"token_endpoint"`
	UserInfo      string `json:"userinfo_endpoint"`
}

type keyCache struct {
	metadata       Metadata
	keys           []jose.JSONWebKey
	fetched, tried time.Time
	err            error // of the last try
}

// New returns the issuer of a name, with the URL of its discovery document. It fetches nothing before its first use.
func New(name, discovery string, transport http.RoundTripper, now func() time.Time) *Issuer {
	v := &Issuer{name: name, discovery: discovery, transport: transport, now: now, fetching: make(chan struct{}, 1)}
	v.cache.Store(&keyCache{})
	return v
}

// SecureURL reports whether a URL uses HTTPS, or HTTP to a loopback address.
func SecureURL(text string) bool { return hba.SecureURL(text) }

// Endpoints returns the discovery document for the authorization code flow.
func (v *Issuer) Endpoints(ctx context.Context) (Metadata, error) {
	// A failed fetch is cached, so a browser that leaves must not cancel it.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), Timeout)
	defer cancel()
	if _, err := v.keysFor(ctx, ""); err != nil {
		return Metadata{}, err
	}
	m := v.cache.Load().metadata
	if !SecureURL(m.Authorization) || !SecureURL(m.Token) {
		return Metadata{}, errors.New("the issuer's authorization_endpoint and token_endpoint must use HTTPS")
	}
	return m, nil
}

// Verify returns the claims of a token that the issuer has signed. The caller has to check them.
func (v *Issuer) Verify(ctx context.Context, token string) (standard jwt.Claims, all map[string]any, err error) {
	parsed, err := jwt.ParseSigned(token, algorithms)
	if err != nil {
		return standard, nil, errors.New("the token is not a JWT with an RSA, ECDSA or EdDSA signature")
	}
	header := parsed.Headers[0]
	signed := func(key jose.JSONWebKey) bool {
		return (key.Algorithm == "" || key.Algorithm == header.Algorithm) && parsed.Claims(key.Key, &standard, &all) == nil
	}
	if slices.ContainsFunc(v.cache.Load().find(header.KeyID, v.now()), signed) {
		return standard, all, nil
	}
	keys, err := v.refresh(ctx, header.KeyID) // a new key may have no ID, or that of the old one
	if err == nil && !slices.ContainsFunc(keys, signed) {
		err = errors.New("the token is not signed by a key of the issuer, or its claims are malformed")
	}
	return standard, all, err
}

// find returns the unexpired keys that may have signed a token with a key ID, which is optional.
func (c *keyCache) find(id string, now time.Time) (keys []jose.JSONWebKey) {
	for _, key := range c.keys {
		if (id == "" || key.KeyID == "" || key.KeyID == id) && now.Sub(c.fetched) < keyLifetime {
			keys = append(keys, key)
		}
	}
	return keys
}

// keysFor is find that asks the provider if there are none. Tokens with cached keys never wait for that.
func (v *Issuer) keysFor(ctx context.Context, id string) ([]jose.JSONWebKey, error) {
	if keys := v.cache.Load().find(id, v.now()); keys != nil {
		return keys, nil
	}
	return v.refresh(ctx, id)
}

// refresh is find after a fetch, unless there has just been one.
func (v *Issuer) refresh(ctx context.Context, id string) ([]jose.JSONWebKey, error) {
	select {
	case v.fetching <- struct{}{}:
		defer func() { <-v.fetching }()
	case <-ctx.Done():
		return nil, fmt.Errorf("could not fetch the issuer's keys: %w", ctx.Err())
	}
	c := *v.cache.Load()
	if v.now().Sub(c.tried) >= fetchInterval {
		var found Metadata
		keys, err := v.fetch(ctx, &found)
		if c.tried, c.err = v.now(), err; err == nil {
			c.metadata, c.keys, c.fetched = found, keys, c.tried
		}
		v.cache.Store(&c)
	}
	keys := c.find(id, v.now())
	if keys == nil && c.err != nil {
		return nil, fmt.Errorf("could not fetch the issuer's keys: %w", c.err)
	}
	return keys, nil
}

func (v *Issuer) fetch(ctx context.Context, metadata *Metadata) (keys []jose.JSONWebKey, err error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	switch err := v.get(ctx, v.discovery, metadata); {
	case err != nil:
		return nil, err
	case metadata.Issuer != v.name:
		return nil, fmt.Errorf("the discovery document is of the issuer %.200q", metadata.Issuer)
	case !SecureURL(metadata.Keys):
		return nil, fmt.Errorf("jwks_uri %.200q must use HTTPS", metadata.Keys)
	}
	var set struct{ Keys []json.RawMessage }
	if err := v.get(ctx, metadata.Keys, &set); err != nil {
		return nil, err
	}
	for _, text := range set.Keys { // keys of unknown types are ignored (RFC 7517, 5)
		var key jose.JSONWebKey
		if key.UnmarshalJSON(text) == nil && key.IsPublic() && (key.Use == "" || key.Use == "sig") {
			keys = append(keys, key)
		}
	}
	return keys, nil
}

// get reads a JSON document. It follows no redirect, which could lead away from HTTPS.
func (v *Issuer) get(ctx context.Context, url string, into any) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	response, err := v.transport.RoundTrip(request)
	if err != nil {
		return fmt.Errorf("%s: %w", url, err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: status %d", url, response.StatusCode)
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, maxDocument)).Decode(into); err != nil {
		return fmt.Errorf("%s: %w", url, err)
	}
	return nil
}
