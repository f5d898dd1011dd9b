package hba

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"strings"
)

// OAuth are the options of the method oauth.
type OAuth struct {
	Issuer    string // as tokens name it
	Discovery string // the URL of the issuer's metadata
	Roots     *x509.CertPool
	Scope     string
	Audience  string
	UserClaim string
	// RolesClaim lists the roles that a token may log in as. It is "" without delegate_ident_mapping.
	RolesClaim string
	AsPassword bool // the token is requested as a password, not by SASL

	GroupsClaim string
	// ClientID is the console's at the issuer, or "". A public client has no ClientSecret.
	ClientID, ClientSecret string
}

const openIDPath, oauthPath = "/.well-known/openid-configuration", "/.well-known/oauth-authorization-server"

func readOAuth(o options, file string) (_ *OAuth, err error) {
	delegates := o["delegate_ident_mapping"] == "1"
	switch {
	case o.has("validator"):
		return nil, errors.New("authentication option \"validator\" is not supported: tokens are validated as JWTs with the issuer's keys")
	case !o.has("scope"):
		return nil, errRequires("oauth", "scope")
	case o["issuer"] == "":
		return nil, errRequires("oauth", "issuer")
	case o["audience"] == "":
		return nil, errRequires("oauth", "audience")
	case !SecureURL(o["issuer"]):
		return nil, fmt.Errorf("invalid value for issuer: \"%s\" must use HTTPS", o["issuer"])
	case delegates && o.has("map"):
		return nil, errors.New("map cannot be used in combination with delegate_ident_mapping")
	case o.has("client_secret_file") && o["client_id"] == "":
		return nil, errors.New("client_secret_file requires client_id")
	case !delegates && o.has("roles_claim"):
		return nil, errors.New("roles_claim requires delegate_ident_mapping=1")
	}
	a := &OAuth{Issuer: strings.NewReplacer(openIDPath, "", oauthPath, "").Replace(o["issuer"]), Discovery: o["issuer"], Scope: o["scope"],
		Audience: o["audience"], UserClaim: cmp.Or(o["user_claim"], "sub"), AsPassword: o["token_as_password"] == "1"}
	if a.Discovery == a.Issuer {
		a.Discovery = strings.TrimSuffix(a.Issuer, "/") + openIDPath
	}
	if delegates {
		a.RolesClaim = cmp.Or(o["roles_claim"], "roles")
	}
	a.GroupsClaim, a.ClientID = cmp.Or(o["groups_claim"], "groups"), o["client_id"]
	if o.has("client_secret_file") {
		secret, err := os.ReadFile(optionPath(o["client_secret_file"], file))
		if err != nil {
			return nil, fmt.Errorf("could not load client_secret_file: %w", err)
		}
		a.ClientSecret = strings.TrimSpace(string(secret))
	}
	a.Roots, err = readRoots(o["issuer_ca_file"], file)
	return a, err
}

// SecureURL reports whether keys may be fetched from a URL: it uses HTTPS, or HTTP to a loopback address.
func SecureURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.User != nil {
		return false
	}
	address, _ := netip.ParseAddr(u.Hostname())
	return u.Scheme == "https" || u.Scheme == "http" && address.IsLoopback()
}
