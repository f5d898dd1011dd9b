package console

import (
	"cmp"
	"net/http"

	"datapunk/ext"
	"datapunk/internal/pgerr"
)

// serveMethods tells the login page what to offer.
func serveMethods(w http.ResponseWriter, _ *http.Request, gate ext.Gate) error {
	return writeJSON(w, map[string]bool{"signOn": gate.SignOn() != nil})
}

func errNoSignOn() error {
	return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "single sign-on is not configured").WithHint("Add client_id to an oauth rule of pg_hba.conf.")
}

// redirectURL returns the console's URL as the browser sees it. The server has checked Host and Origin.
func redirectURL(r *http.Request) string {
	scheme := "https://"
	if r.TLS == nil {
		scheme = "http://"
	}
	return cmp.Or(r.Header.Get("Origin"), scheme+r.Host) + "/ui/"
}

// serveSignOn begins a sign-in with OpenID Connect, which serveLogin finishes.
func serveSignOn(w http.ResponseWriter, r *http.Request, gate ext.Gate) error {
	w.Header().Set("WWW-Authenticate", "Bearer")
	provider := gate.SignOn()
	if provider == nil {
		return errNoSignOn()
	}
	url, verifier, err := provider.Begin(r.Context(), redirectURL(r))
	if err != nil {
		return err
	}
	return writeJSON(w, map[string]string{"url": url, "verifier": verifier})
}

func (r *request) finishSignOn(verifier, state, code string) (ext.Credentials, error) {
	provider := r.gate.SignOn()
	if provider == nil {
		return ext.Credentials{}, errNoSignOn()
	}
	return provider.Finish(r.Context(), redirectURL(r.Request), verifier, state, code)
}
