package auth

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"datapunk/feature/app/api"
)

// route serves a method and path. It returns a value for JSON, a redirect, or nil for no content.
type route struct {
	serve func(*call) (any, error)
	flags int
}

const (
	public  = 1 << iota // needs no API key: browsers navigate to it, or other servers read it
	limited             // counts against the client address's limit
	admin               // needs the service role
)

// routes has {id} for each UUID.
var routes = sync.OnceValue(func() map[string]route {
	return map[string]route{
		"GET /health":                           {(*call).health, public},
		"GET /.well-known/jwks.json":            {(*call).publicKeys, public},
		"GET /settings":                         {(*call).settings, 0},
		"POST /signup":                          {(*call).signUp, limited},
		"POST /token":                           {(*call).token, 0},
		"POST /otp":                             {(*call).magicLink, limited},
		"POST /magiclink":                       {(*call).magicLink, limited},
		"POST /recover":                         {(*call).recoverPassword, limited},
		"POST /resend":                          {(*call).resend, limited},
		"GET /verify":                           {(*call).followLink, public | limited},
		"POST /verify":                          {(*call).verify, limited},
		"GET /authorize":                        {(*call).authorize, public | limited},
		"GET /callback":                         {(*call).callback, public},
		"POST /callback":                        {(*call).callback, public},
		"POST /logout":                          {(*call).signOut, 0},
		"GET /user":                             {(*call).getUser, 0},
		"PUT /user":                             {(*call).updateUser, 0},
		"GET /reauthenticate":                   {(*call).reauthenticate, limited},
		"GET /user/identities/authorize":        {(*call).authorizeLink, limited},
		"DELETE /user/identities/{id}":          {(*call).unlink, 0},
		"POST /factors":                         {(*call).enroll, limited},
		"POST /factors/{id}/challenge":          {(*call).challenge, limited},
		"POST /factors/{id}/verify":             {(*call).verifyFactor, limited},
		"DELETE /factors/{id}":                  {(*call).unenroll, 0},
		"POST /invite":                          {(*call).invite, admin},
		"POST /admin/generate_link":             {(*call).generateLink, admin},
		"GET /admin/audit":                      {(*call).listAudit, admin},
		"GET /admin/users":                      {(*call).listUsers, admin},
		"POST /admin/users":                     {(*call).adminCreate, admin},
		"GET /admin/users/{id}":                 {(*call).adminGet, admin},
		"PUT /admin/users/{id}":                 {(*call).adminUpdate, admin},
		"DELETE /admin/users/{id}":              {(*call).adminDelete, admin},
		"GET /admin/users/{id}/factors":         {(*call).adminFactors, admin},
		"DELETE /admin/users/{id}/factors/{id}": {(*call).adminUnenroll, admin},
	}
})

func isPublic(method, path string) bool { return routes()[method+" "+path].flags&public != 0 }

// redirect is an address for the browser.
type redirect string

// call is a request.
type call struct {
	*api.Request
	ctx     context.Context
	header  http.Header // of the response
	node    *node
	config  *config
	pattern string
	byAdmin bool
	ids     []string // in the path
	query   url.Values
	in      input
	// failure is the message for an unexpected error, such as a trigger's.
	failure string
	// onFailure gives back what the request has counted against limits, and unlessMailed what only a mail uses up.
	onFailure, unlessMailed []func()
	mailed                  bool
	// These outlast a repeated transaction.
	replies             map[string]hookReply
	newUser, newSession string
}

func serve(w http.ResponseWriter, r *api.Request) error {
	c := &call{Request: r, ctx: r.HTTP.Context(), header: w.Header(), node: nodeOf(r.Host), query: r.HTTP.URL.Query(), replies: map[string]hookReply{}}
	c.header.Set("Cache-Control", "no-store")
	c.header.Set("Referrer-Policy", "no-referrer")
	result, err := c.run()
	if err != nil {
		c.refund(0)
		return c.describe(err)
	}
	if !c.mailed {
		runAll(c.unlessMailed)
	}
	switch result := result.(type) {
	case nil:
		w.WriteHeader(http.StatusNoContent)
	case redirect:
		c.header.Set("Location", string(result))
		w.WriteHeader(http.StatusSeeOther)
	default:
		writeJSON(w, http.StatusOK, result)
	}
	return nil
}

func (c *call) run() (any, error) {
	r, err := c.findRoute()
	if err != nil {
		return nil, err
	}
	if err := c.loadConfig(); err != nil {
		return nil, err
	}
	c.byAdmin = r.flags&admin != 0
	if c.byAdmin && c.BearerError != nil {
		return nil, c.BearerError
	}
	if c.byAdmin && !isAdmin(c.Identity) {
		return nil, api.Errorf(http.StatusForbidden, "not_admin", "User not allowed")
	}
	if r.flags&limited != 0 {
		if err := c.limitAddress(); err != nil {
			return nil, err
		}
	}
	if err := c.readInput(); err != nil {
		return nil, err
	}
	return r.serve(c)
}

func isAdmin(id api.Identity) bool {
	return id.Role.Name == "service_role" || id.Role.Name == "supabase_admin"
}

func (c *call) findRoute() (route, error) {
	segments := strings.Split(strings.TrimSuffix(c.Path, "/"), "/")
	for i, segment := range segments {
		if isUUID(segment) {
			c.ids, segments[i] = append(c.ids, strings.ToLower(segment)), "{id}"
		}
	}
	c.pattern = c.HTTP.Method + " " + strings.Join(segments, "/")
	switch r, found := routes()[c.pattern]; {
	case found && len(c.ids) == strings.Count(c.pattern, "{id}"):
		return r, nil
	case strings.HasPrefix(strings.TrimPrefix(c.Path, "/admin"), "/sso"):
		return r, errSAML
	case strings.Contains(c.Path, "/passkeys"):
		return r, errWebAuthn
	default:
		return r, api.Errorf(http.StatusNotFound, "not_found", "%s %.200q does not exist or is not supported", c.HTTP.Method, root+c.Path)
	}
}

func (c *call) loadConfig() (err error) {
	if err := c.Require(extension); err != nil {
		return err
	}
	c.config, err = api.Attached(c.Config, extension, func() (*config, error) { return readConfig(c.ctx, c.Host, c.Database) })
	if err == nil && c.config.keys.local == nil {
		return api.NotPrepared("the key of sign-in")
	}
	return err
}

func (c *call) limitAddress() error {
	if _, refused := c.takeHere(limit{"requests from an address", c.config.AddressLimit, 5 * time.Minute}, ""); refused != nil {
		return refused
	}
	return nil
}

func (c *call) counters() *counters { return c.node.countersOf(c.Catalog.Database()) }

func (c *call) health() (any, error) {
	return object{"name": "Datapunk", "description": "sign-in with the protocol of Supabase Auth"}, nil
}

func (c *call) publicKeys() (any, error) {
	c.header.Set("Cache-Control", "public, max-age=600")
	return object{"keys": c.Config.PublicKeys()}, nil
}

func (c *call) settings() (any, error) {
	external := object{"email": c.config.EmailSignIn, "phone": false, "anonymous_users": c.config.AnonymousUsers}
	for name := range c.config.providers {
		external[name] = true
	}
	return object{"external": external, "disable_signup": !c.config.SignUp, "mailer_autoconfirm": !c.config.ConfirmEmail,
		"phone_autoconfirm": false, "sms_provider": "", "saml_enabled": false}, nil
}
