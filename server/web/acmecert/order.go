package acmecert

import (
	"cmp"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"time"

	"golang.org/x/crypto/acme"
)

const (
	orderTimeout   = 5 * time.Minute
	requestTimeout = 30 * time.Second
	maxRetries     = 5 // of a request
)

// order gets one certificate.
type order struct {
	Config
	name    string
	began   time.Time
	store   Store
	manager *Manager
	client  *acme.Client
}

// run returns the new pair.
func (o *order) run(ctx context.Context) (pair string, err error) {
	if o.Directory == "" { // the library would choose an authority
		return "", errors.New("datapunk.acme_directory is not set")
	}
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	transport, err := newTransport(o.CAFile)
	if err != nil {
		return "", err
	}
	defer transport.CloseIdleConnections()
	o.client = &acme.Client{DirectoryURL: o.Directory, UserAgent: "datapunk", RetryBackoff: backoff, HTTPClient: &http.Client{Transport: transport, Timeout: requestTimeout}}
	if err := o.register(ctx); err != nil {
		return "", err
	}
	placed, err := o.client.AuthorizeOrder(ctx, acme.DomainIDs(o.name))
	if err != nil {
		return "", err
	}
	for _, url := range placed.AuthzURLs {
		if err := o.authorize(ctx, url); err != nil {
			return "", err
		}
	}
	if _, err := o.client.WaitOrder(ctx, placed.URI); err != nil {
		return "", err
	}
	return o.finalize(ctx, placed)
}

func newTransport(caFile string) (*http.Transport, error) {
	config := &tls.Config{}
	if caFile != "" {
		text, err := os.ReadFile(caFile)
		if err != nil {
			return nil, err
		}
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("%s has no certificate", caFile)
		}
	}
	return &http.Transport{TLSClientConfig: config}, nil
}

// backoff repeats a request after a stale nonce or a server's error. The library's default would also sit out a rate limit, and never give up.
func backoff(attempt int, _ *http.Request, response *http.Response) time.Duration {
	if attempt > maxRetries || response != nil && response.StatusCode == http.StatusTooManyRequests {
		return 0
	}
	return 100 * time.Millisecond << attempt
}

// register creates the account unless it exists.
func (o *order) register(ctx context.Context) error {
	state, err := o.store.Load()
	if err != nil {
		return err
	}
	if state.AccountKey == "" {
		if state.AccountKey, err = encodePair(newKey(), nil); err != nil {
			return err
		}
		if err := o.store.Update(ctx, func(s *State) { s.AccountKey = state.AccountKey }); err != nil {
			return err
		}
	}
	block, _ := pem.Decode([]byte(state.AccountKey))
	key, err := x509.ParsePKCS8PrivateKey(cmp.Or(block, &pem.Block{}).Bytes)
	if err != nil {
		return fmt.Errorf("invalid account key: %w", err)
	}
	o.client.Key, _ = key.(crypto.Signer)
	account := &acme.Account{}
	if o.Email != "" {
		account.Contact = []string{"mailto:" + o.Email}
	}
	if _, err := o.client.Register(ctx, account, acme.AcceptTOS); !errors.Is(err, acme.ErrAccountAlreadyExists) {
		return err
	}
	return nil
}

// authorize proves control of the name, unless the authority remembers an earlier proof.
func (o *order) authorize(ctx context.Context, url string) error {
	a, err := o.client.GetAuthorization(ctx, url)
	if err != nil || a.Status == acme.StatusValid {
		return err
	}
	i := slices.IndexFunc(a.Challenges, func(c *acme.Challenge) bool { return c.Type == "tls-alpn-01" })
	if i < 0 {
		return errors.New("the authority does not offer the challenge tls-alpn-01")
	}
	answer, err := o.client.TLSALPN01ChallengeCert(a.Challenges[i].Token, o.name)
	if err != nil {
		return err
	}
	pair, err := encodePair(answer.PrivateKey, answer.Certificate)
	if err != nil {
		return err
	}
	if err := o.update(ctx, func(d *Domain) { d.Challenge = pair }); err != nil {
		return err
	}
	if err := o.store.AwaitReplicas(ctx); err != nil {
		return err
	}
	if _, err := o.client.Accept(ctx, a.Challenges[i]); err != nil {
		return err
	}
	_, err = o.client.WaitAuthorization(ctx, url)
	return err
}

func (o *order) finalize(ctx context.Context, placed *acme.Order) (pair string, err error) {
	key := newKey()
	request, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{DNSNames: []string{o.name}}, key)
	if err != nil {
		return "", err
	}
	chain, _, err := o.client.CreateCertFromOrder(ctx, placed, request, true)
	if err != nil {
		return "", err
	}
	if pair, err = encodePair(key, chain); err != nil {
		return "", err
	}
	c := parsePair(pair)
	if c == nil {
		return "", errors.New("the authority's certificate does not match the key")
	}
	return pair, c.Leaf.VerifyHostname(o.name)
}

func newKey() *ecdsa.PrivateKey {
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader) // cannot fail with this reader
	return key
}

func encodePair(key crypto.PrivateKey, chain [][]byte) (string, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	text := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
	for _, c := range chain {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c})...)
	}
	return string(text), err
}
