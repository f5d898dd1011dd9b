package auth

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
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
	// personalTenant has Microsoft's personal accounts, whose addresses Microsoft has verified.
	personalTenant = "9188040d-6c67-4c5b-b112-36a304b66dad"
)

// presets are the default URLs. All but GitHub's are issuers of OpenID Connect.
var presets = map[string]string{
	"apple":         "https://appleid.apple.com",
	"azure":         "https://login.microsoftonline.com/" + anyTenant + "/v2.0",
	"github":        "https://github.com",
	"gitlab":        "https://gitlab.com",
	"google":        "https://accounts.google.com",
	"linkedin_oidc": "https://www.linkedin.com/oauth",
	"slack_oidc":    "https://slack.com",
}

// issuerAliases are other names that an issuer writes into its ID tokens.
var issuerAliases = map[string]string{presets["google"]: "accounts.google.com", presets["apple"]: "https://account.apple.com"}

// provider has the arguments of datapunk.set_auth_provider.
type provider struct {
	ClientIDs  []string `json:"client_ids"`
	URL        string   `json:"url"`
	Scopes     string   `json:"scopes"`
	TrustEmail bool     `json:"trust_email"`
	SkipNonce  bool     `json:"skip_nonce_check,omitempty"`

	name, secret string
}

func setProvider(s ext.Session, args ext.Row) error {
	name := args.Text(0)
	p := provider{ClientIDs: strings.Fields(strings.ReplaceAll(args.Text(1), ",", " ")), URL: cmp.Or(args.Text(2), presets[name]), Scopes: args.Text(3), TrustEmail: args.Bool(4),
		SkipNonce: args.Bool(6)}
	if name == "azure" {
		p.URL = azureIssuer(p.URL)
	}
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
	case p.TrustEmail && p.hasAnyTenant():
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

// azureIssuer completes a tenant's URL, which Supabase takes without the version.
func azureIssuer(text string) string {
	u, err := url.Parse(strings.TrimSuffix(text, "/"))
	if err != nil || strings.Count(u.Path, "/") != 1 || u.Host != "login.microsoftonline.com" && !strings.HasSuffix(u.Host, ".ciamlogin.com") {
		return text
	}
	if u.Path == "/consumers" {
		u.Path = "/" + personalTenant
	}
	return u.String() + "/v2.0"
}

// issuerName is the claim iss, in which anyTenant may stand for a part.
func (p *provider) issuerName() string {
	for _, tenants := range []string{"/common/v2.0", "/organizations/v2.0"} {
		if base, found := strings.CutSuffix(p.URL, tenants); found {
			return base + "/" + anyTenant + "/v2.0"
		}
	}
	return p.URL
}

func (p *provider) hasAnyTenant() bool { return strings.Contains(p.issuerName(), anyTenant) }

// usesPKCE is false for the providers that do not offer it to web servers. They also take the client's secret only in the form.
func (p *provider) usesPKCE() bool { return p.name != "apple" && p.name != "linkedin_oidc" }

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
	issuer, _ := c.node.issuers.LoadOrStore(p.URL, oidc.New(p.issuerName(), discovery, outbound{c.Host}, c.Host.Now))
	return issuer.(*oidc.Issuer)
}

func (c *call) oauthClient(p *provider) (*oauth2.Config, error) {
	client := &oauth2.Config{ClientID: p.ClientIDs[0], ClientSecret: p.secret, RedirectURL: c.config.url("/callback")}
	if p.secret == "" || !p.isOIDC() || !p.usesPKCE() {
		client.Endpoint.AuthStyle = oauth2.AuthStyleInParams
	}
	if !p.isOIDC() {
		base := strings.TrimSuffix(p.URL, "/") + "/login/oauth/"
		client.Scopes, client.Endpoint.AuthURL, client.Endpoint.TokenURL = []string{"user:email"}, base+"authorize", base+"access_token"
		return client, nil
	}
	m, err := c.issuer(p).Endpoints(c.ctx)
	client.Scopes, client.Endpoint.AuthURL, client.Endpoint.TokenURL = []string{"openid", "email", "profile"}, m.Authorization, m.Token
	if p.name == "apple" {
		client.Scopes = []string{"email", "name"}
	}
	return client, err
}

// exchange redeems the provider's code.
func (c *call) exchange(p *provider, code, verifier string) (*oauth2.Token, error) {
	client, err := c.oauthClient(p)
	if err != nil {
		return nil, err
	}
	var options []oauth2.AuthCodeOption
	if p.usesPKCE() {
		options = append(options, oauth2.VerifierOption(verifier))
	}
	return client.Exchange(context.WithValue(c.ctx, oauth2.HTTPClient, c.httpClient()), code, options...)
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
