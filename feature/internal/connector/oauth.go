package connector

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"datapunk/feature/internal/httpsend"
	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/internal/renew"
	"datapunk/internal/retry"
)

// The options of servers and user mappings that Remote.OAuth reads.
var (
	OAuthServerOptions  = Checks{"token_url": HTTPURL, "scope": nil, "token_parameters": StringObject}
	OAuthMappingOptions = Checks{"client_id": nil, "client_secret": nil}
)

// StringObject accepts a JSON object of strings.
func StringObject(value string) error {
	if json.Unmarshal([]byte(value), &map[string]string{}) != nil {
		return errors.New("must be a JSON object of strings")
	}
	return nil
}

// Strings returns the members of a value that StringObject has accepted, or none for "".
func Strings(value string) (members map[string]string) {
	_ = json.Unmarshal([]byte(value), &members)
	return members
}

// tokens are shared by the sessions of a node.
var tokens = renew.Cache[string]{Clock: clock.Wall{}}

// OAuth gets access tokens by the client credentials grant of OAuth 2 (RFC 6749, 4.4).
type OAuth struct {
	remote *Remote
	config clientcredentials.Config
	key    renew.Key
}

// OAuth returns the source of a user's tokens, or nil if the mapping has no client.
func (r *Remote) OAuth() (*OAuth, error) {
	server := func(name string) string { return Text(r.Server.Options, name) }
	o := &OAuth{remote: r, config: clientcredentials.Config{ClientID: Text(r.Mapping, "client_id"), ClientSecret: Text(r.Mapping, "client_secret"),
		TokenURL: server("token_url"), Scopes: strings.Fields(server("scope")), EndpointParams: url.Values{}}}
	switch c := &o.config; {
	case c.ClientID == "" && c.ClientSecret != "":
		return nil, Invalid("option \"client_secret\" needs option \"client_id\"")
	case c.TokenURL == "" && c.ClientID+server("scope")+server("token_parameters") != "":
		return nil, Invalid("OAuth needs option \"token_url\" on server \"%s\"", r.Server.Name)
	case c.ClientID == "":
		return nil, nil
	}
	for name, value := range Strings(server("token_parameters")) {
		o.config.EndpointParams.Set(name, value)
	}
	o.key = renew.KeyOf(o.config.TokenURL, o.config.ClientID, o.config.ClientSecret, server("scope"), server("token_parameters"), server("ssl_ca"),
		Text(r.Mapping, "ssl_cert"), Text(r.Mapping, "ssl_key"), fmt.Sprint(r.Server.OID, r.Server.Owner))
	return o, nil
}

// Token returns a token that has not expired.
func (o *OAuth) Token(ctx context.Context) (string, error) {
	client, err := o.remote.Host.HTTPClient(o.remote.Server.Owner)
	if err != nil {
		return "", err
	}
	return tokens.Get(ctx, o.key, func() (string, time.Time, error) {
		client.CheckRedirect, client.Timeout = httpsend.NoRedirects, o.remote.Timeout
		if transport, ok := client.Transport.(*http.Transport); ok && o.remote.TLS != nil {
			transport.TLSClientConfig = o.tlsConfig()
		}
		token, err := o.config.Token(context.WithValue(ctx, oauth2.HTTPClient, client))
		if err != nil {
			return "", time.Time{}, o.describe(err)
		}
		return token.AccessToken, token.Expiry, nil
	})
}

// Reject makes the next call of Token get another token than one that was refused.
func (o *OAuth) Reject(token string) { tokens.Reject(o.key, token) }

// tlsConfig trusts the usual authorities too: a broker with its own often has a public identity provider.
func (o *OAuth) tlsConfig() *tls.Config {
	config := o.remote.TLS.Clone()
	if roots, err := x509.SystemCertPool(); err == nil {
		roots.AppendCertsFromPEM([]byte(Text(o.remote.Server.Options, "ssl_ca")))
		config.RootCAs = roots
	}
	return config
}

var errorCode = regexp.MustCompile(`^[a-z_]{1,40}$`)

// describe keeps only the status and error code of a response, which may quote the request.
func (o *OAuth) describe(err error) error {
	const failed = "could not get an OAuth token for server \"%s\": %s"
	if e, ok := errors.AsType[*pgerr.Error](err); ok {
		return e
	} else if e, ok := errors.AsType[*url.Error](err); ok {
		err = e.Err
	}
	refusal, ok := errors.AsType[*oauth2.RetrieveError](err)
	if !ok {
		return pgerr.Newf(pgerr.ConnectionFailure, failed, o.remote.Server.Name, Printable([]byte(err.Error())))
	}
	code, text := pgerr.InvalidAuthorizationSpecification, httpsend.Refusal(refusal.Response.StatusCode).Error()
	if retry.Status(refusal.Response.StatusCode) {
		code = pgerr.ConnectionFailure
	}
	if errorCode.MatchString(refusal.ErrorCode) {
		text += " (" + refusal.ErrorCode + ")"
	}
	return pgerr.Newf(code, failed, o.remote.Server.Name, text)
}
