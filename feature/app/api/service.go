package api

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"

	"datapunk/ext"
	"datapunk/internal/pgerr"
)

// Service is a protocol of the data API.
type Service struct {
	// Name labels its usage.
	Name string
	// Root, such as /rest/v1, is served with all paths below it, and also under /db/DATABASE.
	Root string
	// Serve answers an authenticated request. An error is sent as ErrorOf describes it, unless the response has begun.
	Serve func(http.ResponseWriter, *Request) error
	// Public, if not nil, selects the requests that carry their own proof or need none, such as a link in a mail. They are accepted
	// from any origin, their credentials are not checked, and their Identity is zero.
	Public func(method, path string) bool
	// OwnAccess leaves CORS and authentication to Serve, which may call Request.Admit.
	OwnAccess bool
	// ChecksBearer admits a request by its API key alone if its bearer token is refused. Serve has to heed Request.BearerError.
	ChecksBearer bool
	// WriteError, if not nil, sends errors in another format than that of PostgREST. cause is the error that e describes.
	WriteError func(w http.ResponseWriter, r *http.Request, e *Error, cause error)
}

// Request is an authenticated request to a Service.
type Request struct {
	*Endpoint
	HTTP     *http.Request
	Gate     ext.Gate
	Identity Identity
	// APIKey and Bearer are the arguments of Authenticate. The key is the header or query parameter apikey.
	APIKey, Bearer string
	// BearerError is why the token was refused, if Service.ChecksBearer has admitted the request. Identity is then the key's.
	BearerError error
	// Path is the unescaped rest of the path, beginning with a slash.
	Path string
	// Memory is for the body and the response. It is closed when Serve has returned.
	Memory Memory

	fanOutTime *time.Duration
}

// Routes returns the routes for the service's ext.Extension.
func (s Service) Routes() (routes []ext.Route) {
	for _, root := range []string{s.Root, "/db/{database}" + s.Root} {
		for _, pattern := range []string{root, root + "/{path...}"} {
			routes = append(routes, ext.Route{Pattern: pattern, Public: s.handle, CrossOrigin: true, OnLeader: true, Application: true})
		}
	}
	return routes
}

func (s Service) handle(w http.ResponseWriter, r *http.Request, gate ext.Gate) error {
	host, err := gate.Host()
	if err != nil {
		return err
	}
	// A function may return HTML, which must not run in the origin of the console.
	w.Header().Set("Content-Security-Policy", "sandbox")
	endpoint, err := Open(r.Context(), host, cmp.Or(r.PathValue("database"), host.Setting(databaseSetting)))
	path, method := "/"+r.PathValue("path"), r.Method
	preflight := method == http.MethodOptions && r.Header.Get("Access-Control-Request-Method") != ""
	if preflight {
		method = r.Header.Get("Access-Control-Request-Method")
	}
	public := s.Public != nil && s.Public(method, path)
	if s.OwnAccess {
		public, preflight = true, false
	} else if public {
		err = cmp.Or(err, allowOrigin(w.Header(), r, []string{"*"}))
	} else if err == nil {
		err = allowOrigin(w.Header(), r, endpoint.Config.Origins)
	}
	switch {
	case err != nil:
		s.writeError(w, r, ErrorOf(err, Identity{}), err)
	case preflight:
		answerPreflight(w, r)
	default:
		return s.serveMetered(&response{ResponseWriter: w}, &Request{Endpoint: endpoint, HTTP: r, Gate: gate, Path: path}, public)
	}
	return nil
}

func (s Service) writeError(w http.ResponseWriter, r *http.Request, e *Error, cause error) {
	if s.WriteError != nil {
		s.WriteError(w, r, e, cause)
	} else {
		e.write(w)
	}
}

func (s Service) serveMetered(w *response, r *Request, public bool) (err error) {
	w.begin = func(status int) {
		r.meter.count(r.Host.Now(), r.Identity.key.name, s.Name, status)
		r.meter.flushSoon(r.HTTP.Context(), r.Host, r.Database)
	}
	r.Memory, r.fanOutTime = Buffers(r.Host), new(time.Duration)
	defer r.Memory.Close()
	if !public {
		err = r.admit(s.ChecksBearer)
	}
	if err == nil {
		err = s.Serve(w, r)
	}
	switch {
	case w.begun:
		return err
	case err == nil:
		w.WriteHeader(http.StatusOK)
		return nil
	}
	e := ErrorOf(err, r.Identity)
	if e.Code == string(pgerr.InternalError) && r.HTTP.Context().Err() == nil {
		r.Host.Logf("data API: %s request in database %q failed: %q", s.Name, r.Database, e.Message)
	}
	s.writeError(w, r.HTTP, e, err)
	return nil
}

// Admit authenticates the request and applies its key's rate limit.
func (r *Request) Admit() error { return r.admit(false) }

func (r *Request) admit(checksBearer bool) (err error) {
	if r.APIKey = r.HTTP.Header.Get("Apikey"); r.APIKey == "" && strings.Contains(r.HTTP.URL.RawQuery, "apikey=") {
		r.APIKey = r.HTTP.URL.Query().Get("apikey")
	}
	if scheme, token, _ := strings.Cut(r.HTTP.Header.Get("Authorization"), " "); strings.EqualFold(scheme, "Bearer") {
		r.Bearer = strings.TrimSpace(token)
	}
	r.Identity, err = r.Authenticate(r.APIKey, r.Bearer)
	if err != nil && checksBearer && r.APIKey != "" {
		r.BearerError = err
		r.Identity, err = r.Authenticate(r.APIKey, "")
	}
	if err != nil {
		return err
	}
	if !r.meter.allow(r.Host.Now(), r.Identity.key) {
		return &Error{Status: http.StatusTooManyRequests, Code: "53400", Message: "API key rate limit exceeded"}
	}
	return nil
}

// allowOrigin refuses a request of a foreign web page. Withholding the CORS headers would not stop a form's POST or a WebSocket.
func allowOrigin(h http.Header, r *http.Request, allowed []string) error {
	h.Set("Vary", "Origin")
	origin := r.Header.Get("Origin")
	if origin == "" || strings.EqualFold(origin, "https://"+r.Host) || r.TLS == nil && strings.EqualFold(origin, "http://"+r.Host) {
		return nil
	}
	if !slices.ContainsFunc(allowed, func(a string) bool { return a == "*" || strings.EqualFold(a, origin) }) {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "requests from origin %q are not allowed", origin).WithHint("Add it to the origins of datapunk.configure_api.")
	}
	h.Set("Access-Control-Allow-Origin", origin)
	h.Set("Access-Control-Expose-Headers", "*")
	return nil
}

func answerPreflight(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Access-Control-Allow-Methods", "GET, HEAD, POST, PUT, PATCH, DELETE, OPTIONS")
	w.Header().Set("Access-Control-Allow-Headers", r.Header.Get("Access-Control-Request-Headers"))
	w.Header().Set("Access-Control-Max-Age", "86400")
	w.WriteHeader(http.StatusNoContent)
}

// response reports its status before the client can see it.
type response struct {
	http.ResponseWriter
	begin func(status int)
	begun bool
}

func (r *response) WriteHeader(status int) {
	if !r.begun {
		r.begun = true
		r.begin(status)
		r.ResponseWriter.WriteHeader(status)
	}
}

func (r *response) Write(p []byte) (int, error) {
	r.WriteHeader(http.StatusOK)
	return r.ResponseWriter.Write(p)
}

// Unwrap is for http.ResponseController.
func (r *response) Unwrap() http.ResponseWriter { return r.ResponseWriter }
