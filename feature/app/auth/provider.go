package auth

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/oauth2"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/internal/httpsend"
	"datapunk/internal/pgerr"
	"datapunk/server/auth/oidc"
)

const (
	maxProviderResponse = 1 << 20
	// anyTenant stands in Azure's issuer for the claim tid.
	anyTenant = "{tenantid}"
)

// presets are the default URLs. All but GitHub's are issuers of OpenID Connect.
var presets = map[string]string{
	"azure":      "https://login.microsoftonline.com/" + anyTenant + "/v2.0",
	"github":     "https://github.com",
	"gitlab":     "https://gitlab.com",
	"google":     "https://accounts.google.com",
	"slack_oidc": "https://slack.com",
}

// provider has the arguments of datapunk.set_auth_provider.
type provider struct {
	ClientIDs  []string `json:"client_ids"`
	URL        string   `json:"url"`
	Scopes     string   `json:"scopes"`
	TrustEmail bool     `json:"trust_email"`

	name, secret string
}

func setProvider(s ext.Session, args ext.Row) error {
	name := args.Text(0)
	p := provider{ClientIDs: strings.Fields(strings.ReplaceAll(args.Text(1), ",", " ")), URL: cmp.Or(args.Text(2), presets[name]), Scopes: args.Text(3), TrustEmail: args.Bool(4)}
	switch wellFormed, _ := regexp.MatchString(`^[a-z][a-z0-9_:-]{0,62}$`, name); {
	case slices.Contains([]string{"phone", "sms", "saml", "sso", "web3"}, name):
		return pgerr.Newf(pgerr.FeatureNotSupported, "sign-in by %s is not supported", name)
	case !wellFormed || name == "email" || name == "anonymous_users":
		return invalid("invalid provider name %q", name)
	case len(p.ClientIDs) == 0:
		return invalid("client_id must not be empty")
	case p.URL == "":
		return invalid("provider %q needs the url of its OpenID Connect issuer", name).WithHint("Of the providers without OpenID Connect, only github is supported.")
	case !oidc.SecureURL(p.URL):
		return invalid("the url of a provider must use HTTPS, or a loopback address")
	case p.TrustEmail && strings.Contains(p.URL, anyTenant):
		return invalid("trust_email needs the url of one tenant, since any tenant can claim any address")
	}
	secret := args.Text(5)
	if args[5] == nil {
		kept, err := s.System("SELECT secret FROM datapunk_auth.options WHERE name = $1 AND value ->> 'url' = $2", providerPrefix+name, p.URL)
		if err != nil {
			return err
		} else if len(kept) > 0 {
			secret = kept[0].Text(0)
		}
	}
	return setOption(s, providerPrefix+name, p, secret)
}

func dropProvider(s ext.Session, args ext.Row) error {
	found, err := dropOption(s, providerPrefix+args.Text(0))
	if err == nil && !found {
		return pgerr.Newf(pgerr.UndefinedObject, "provider %q does not exist", args[0])
	}
	return err
}

func (p *provider) isOIDC() bool { return p.name != "github" }

// outbound is a transport with the node's allow-list of the moment.
type outbound struct{ host ext.Host }

func (o outbound) RoundTrip(r *http.Request) (*http.Response, error) {
	client, err := o.host.HTTPClient(desc.Superuser)
	if err != nil {
		return nil, err
	}
	return client.Transport.RoundTrip(r)
}

func (c *call) httpClient() *http.Client {
	return &http.Client{Transport: outbound{c.Host}, Timeout: min(oidc.Timeout, c.Host.Timeout()), CheckRedirect: httpsend.NoRedirects}
}

func (c *call) issuer(p *provider) *oidc.Issuer {
	discovery := strings.TrimSuffix(strings.ReplaceAll(p.URL, anyTenant, "common"), "/") + "/.well-known/openid-configuration"
	issuer, _ := c.node.issuers.LoadOrStore(p.URL, oidc.New(p.URL, discovery, outbound{c.Host}, c.Host.Now))
	return issuer.(*oidc.Issuer)
}

func (c *call) oauthClient(p *provider) (*oauth2.Config, error) {
	client := &oauth2.Config{ClientID: p.ClientIDs[0], ClientSecret: p.secret, RedirectURL: c.config.url("/callback")}
	if p.secret == "" || !p.isOIDC() {
		client.Endpoint.AuthStyle = oauth2.AuthStyleInParams
	}
	if !p.isOIDC() {
		base := strings.TrimSuffix(p.URL, "/") + "/login/oauth/"
		client.Scopes, client.Endpoint.AuthURL, client.Endpoint.TokenURL = []string{"user:email"}, base+"authorize", base+"access_token"
		return client, nil
	}
	m, err := c.issuer(p).Endpoints(c.ctx)
	client.Scopes, client.Endpoint.AuthURL, client.Endpoint.TokenURL = []string{"openid", "email", "profile"}, m.Authorization, m.Token
	return client, err
}

// exchange redeems the provider's code.
func (c *call) exchange(p *provider, code, verifier string) (*oauth2.Token, error) {
	client, err := c.oauthClient(p)
	if err != nil {
		return nil, err
	}
	return client.Exchange(context.WithValue(c.ctx, oauth2.HTTPClient, c.httpClient()), code, oauth2.VerifierOption(verifier))
}

// fetch reads a resource of the provider on a user's behalf.
func (c *call) fetch(url, accessToken string, into any) error {
	if !oidc.SecureURL(url) {
		return fmt.Errorf("%.200q must use HTTPS", url)
	}
	request := httpsend.Request{Method: http.MethodGet, URL: url, Header: http.Header{"Authorization": {"Bearer " + accessToken}, "Accept": {"application/json"}}}
	response, body, err := request.Do(c.ctx, c.httpClient(), maxProviderResponse)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return httpsend.Refusal(response.StatusCode)
	}
	return decode(string(body), into)
}
