package oauth

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/go-jose/go-jose/v4"

	"datapunk/server/hba"
)

const (
	keyLifetime   = 5 * time.Minute
	fetchInterval = 5 * time.Second // so that clients cannot make the node flood the provider
	fetchTimeout  = 10 * time.Second
	maxDocument   = 1 << 20
)

// Validator validates the tokens for one rule, and caches its issuer's keys.
type Validator struct {
	options  *hba.OAuth
	now      func() time.Time
	cache    atomic.Pointer[keyCache]
	fetching chan struct{} // a lock for which waiting can be cancelled
}

// metadata is the issuer's discovery document.
type metadata struct {
	Issuer        string `json:"issuer"`
	Keys          string `json:"jwks_uri"`
	Authorization string `json:"authorization_endpoint"`
	Token         string `json:"token_endpoint"`
}

type keyCache struct {
	metadata       metadata
	keys           []jose.JSONWebKey
	fetched, tried time.Time
	err            error // of the last try
}

// New returns a validator. It fetches nothing before the first token.
func New(o *hba.OAuth, now func() time.Time) *Validator {
	v := &Validator{options: o, now: now, fetching: make(chan struct{}, 1)}
	v.cache.Store(&keyCache{})
	return v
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
func (v *Validator) keysFor(ctx context.Context, id string) ([]jose.JSONWebKey, error) {
	if keys := v.cache.Load().find(id, v.now()); keys != nil {
		return keys, nil
	}
	return v.refresh(ctx, id)
}

// refresh is find after a fetch, unless there has just been one.
func (v *Validator) refresh(ctx context.Context, id string) ([]jose.JSONWebKey, error) {
	select {
	case v.fetching <- struct{}{}:
		defer func() { <-v.fetching }()
	case <-ctx.Done():
		return nil, fmt.Errorf("could not fetch the issuer's keys: %w", ctx.Err())
	}
	c := *v.cache.Load()
	if v.now().Sub(c.tried) >= fetchInterval {
		var found metadata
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

func (v *Validator) fetch(ctx context.Context, metadata *metadata) (keys []jose.JSONWebKey, err error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	switch err := v.get(ctx, v.options.Discovery, metadata); {
	case err != nil:
		return nil, err
	case metadata.Issuer != v.options.Issuer:
		return nil, fmt.Errorf("the discovery document is of the issuer %.200q", metadata.Issuer)
	case !hba.SecureURL(metadata.Keys):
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
func (v *Validator) get(ctx context.Context, url string, into any) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	response, err := v.transport().RoundTrip(request)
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

func (v *Validator) transport() *http.Transport {
	return &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{RootCAs: v.options.Roots},
		TLSHandshakeTimeout: fetchTimeout, DisableKeepAlives: true}
}
