package oidc

import (
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

const mockIssuer = "https://issuer.invalid"

// mockProvider has one key beside a malformed one, and answers in memory.
type mockProvider struct {
	key     jose.JSONWebKey
	fetches int
	down    bool
}

func (p *mockProvider) RoundTrip(r *http.Request) (*http.Response, error) {
	var answer any = Metadata{Issuer: mockIssuer, Keys: mockIssuer + "/keys"}
	switch {
	case p.down || r.URL.Path != "/metadata" && r.URL.Path != "/keys":
		return nil, errors.New("no answer")
	case r.URL.Path == "/keys":
		p.fetches++
		answer = map[string][]any{"keys": {map[string]string{"kty": "RSA"}, p.key.Public()}}
	}
	w := httptest.NewRecorder()
	err := json.NewEncoder(w).Encode(answer)
	return w.Result(), err
}

// rotate replaces the key, and returns a token that the new one has signed.
func (p *mockProvider) rotate(t *testing.T, id string) (token string) {
	_, key, _ := ed25519.GenerateKey(nil)
	p.key = jose.JSONWebKey{Key: key, KeyID: id}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: p.key}, nil)
	if err == nil {
		token, err = jwt.Signed(signer).Claims(jwt.Claims{Subject: "ann"}).Serialize()
	}
	if err != nil {
		t.Fatal(err)
	}
	return token
}

func TestKeyRotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &mockProvider{}
		issuer := New(mockIssuer, mockIssuer+"/metadata", p, time.Now)
		check := func(after time.Duration, token string, valid bool, fetches int) {
			t.Helper()
			time.Sleep(after)
			_, _, err := issuer.Verify(t.Context(), token)
			if synctest.Wait(); (err == nil) != valid || p.fetches != fetches { // the library stores keys in the background
				t.Errorf("%v after %d fetches", err, p.fetches)
			}
		}
		old := p.rotate(t, "first")
		check(0, old, true, 1)
		token := p.rotate(t, "second")
		check(time.Second, token, false, 1)
		check(time.Minute, old, true, 1)
		check(0, token, true, 2)
		check(0, old, false, 2)
		check(time.Minute, p.rotate(t, "second"), true, 3)
		token = p.rotate(t, "")
		check(time.Second, token, false, 3)
		check(time.Minute, token, true, 4)
		p.down = true
		check(time.Minute, old, false, 4)
		check(0, token, true, 4)
		check(5*time.Minute, token, false, 4)
	})
}

func TestKeyServesOnlyItsUseAndAlgorithm(t *testing.T) {
	for _, test := range []struct {
		use, algorithm string
		valid          bool
	}{{"", "", true}, {"sig", "EdDSA", true}, {"enc", "", false}, {"enc", "EdDSA", false}, {"sig", "ES256", false}, {"", "RSA-OAEP", false}} {
		p := &mockProvider{}
		token := p.rotate(t, "only")
		p.key.Use, p.key.Algorithm = test.use, test.algorithm
		if _, _, err := New(mockIssuer, mockIssuer+"/metadata", p, time.Now).Verify(t.Context(), token); (err == nil) != test.valid {
			t.Errorf("use %q, algorithm %q: %v", test.use, test.algorithm, err)
		}
	}
}
