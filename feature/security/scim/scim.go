// Package scim serves SCIM 2.0 (RFC 7643 and 7644) at /scim/v2. Users are roles with LOGIN, and groups are roles without.
//
// The route logs in as datapunk.scim_role, with the bearer token as its password, and calls datapunk.scim_request. So pg_hba.conf,
// throttling and forwarding to the leader apply as they do to any session. Roles that SCIM did not create do not exist for it.
package scim

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/ext"
	"datapunk/internal/textutil"
	"datapunk/types"
)

const (
	roleSetting = "datapunk.scim_role"
	root        = "/scim/v2/"
	messages    = "urn:ietf:params:scim:api:messages:2.0:"
	core        = "urn:ietf:params:scim:schemas:core:2.0:"
)

func init() {
	ext.Register(ext.Extension{Name: "datapunk_scim", Routes: []ext.Route{{Pattern: root, Public: serve}},
		Settings: []ext.Setting{{Name: roleSetting, Kind: "string", Context: "sighup",
			About: "Sets the role whose password is the bearer token of SCIM.", More: "An empty string turns SCIM off."}},
		BuiltinFunctions: []ext.BuiltinFunction{{OID: 15197, Name: "scim_request", Impl: ext.SetFunction(call),
			Comment: "Answers a SCIM request. Whoever may call it manages the roles that SCIM has created.",
			Parameters: []ext.Parameter{
				{Name: "method", Type: types.Text, Required: true, Comment: "The HTTP method."},
				{Name: "url", Type: types.Text, Required: true, Comment: "A URL with a path below /scim/v2."},
				{Name: "body", Type: types.Text, Comment: "The request in JSON."},
			},
			Columns: []ext.Column{
				{Name: "status", Type: types.Int4, Comment: "The HTTP status."},
				{Name: "response", Type: types.Text, Comment: "The response in JSON."},
			}}}})
}

// problem is an error response.
type problem struct {
	status       int
	kind, detail string
}

func (p *problem) Error() string { return p.detail }

func invalid(kind, format string, args ...any) error {
	return &problem{http.StatusBadRequest, kind, fmt.Sprintf(format, args...)}
}

func notFound() error { return &problem{status: http.StatusNotFound, detail: "no such resource"} }

// problemOf returns the response for an error, which may be of SQL.
func problemOf(err error) *problem {
	if p, ok := errors.AsType[*problem](err); ok {
		return p
	}
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return &problem{status: http.StatusRequestEntityTooLarge, detail: "the body exceeds datapunk.http_max_body"}
	}
	p, code := &problem{status: http.StatusServiceUnavailable, detail: err.Error()}, ""
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		code, p.detail = e.Code, e.Message
	} else if e, ok := errors.AsType[*ext.Error](err); ok {
		code, p.detail = string(e.Code), e.Message
	}
	switch {
	case code == "42710":
		p.status, p.kind = http.StatusConflict, "uniqueness"
	case code == "42501":
		p.status = http.StatusForbidden
	case code == "42602", code == "0LP01", strings.HasPrefix(code, "22"), strings.HasPrefix(code, "28"):
		p.status, p.kind = http.StatusBadRequest, "invalidValue"
	}
	return p
}

func (p *problem) response() (status int, body string) {
	o := object{"schemas": []any{messages + "Error"}, "status": strconv.Itoa(p.status), "detail": p.detail}
	if p.kind != "" {
		o["scimType"] = p.kind
	}
	return p.status, textutil.JSON(o)
}

func serve(w http.ResponseWriter, r *http.Request, gate ext.Gate) error {
	status, body, err := forward(r, gate)
	if err != nil {
		status, body = problemOf(err).response()
	}
	var created struct{ Meta struct{ Location string } }
	if status == http.StatusCreated && json.Unmarshal([]byte(body), &created) == nil {
		w.Header().Set("Location", created.Meta.Location)
	} else if status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", "Bearer")
	}
	w.Header().Set("Content-Type", "application/scim+json")
	w.WriteHeader(status)
	_, err = io.WriteString(w, body)
	return err
}

func forward(r *http.Request, gate ext.Gate) (status int, response string, err error) {
	host, err := gate.Host()
	if err != nil {
		return 0, "", err
	}
	login := ext.Credentials{User: host.Setting(roleSetting), Settings: map[string]string{"application_name": "scim"}}
	if login.User == "" {
		return 0, "", &problem{status: http.StatusNotFound, detail: "SCIM is off: set " + roleSetting}
	}
	if scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " "); strings.EqualFold(scheme, "Bearer") {
		login.Password = token
	}
	conn, err := gate.Login(r.Context(), login)
	if err != nil {
		if problemOf(err).status == http.StatusBadRequest { // class 28
			err = &problem{status: http.StatusUnauthorized, detail: "the bearer token is missing or was refused"}
		}
		return 0, "", err
	}
	defer conn.Close(r.Context())
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return 0, "", err
	}
	url := *r.URL
	if url.Scheme, url.Host = "https", r.Host; r.TLS == nil {
		url.Scheme = "http"
	}
	// The body may have a password. The alias makes package redact hide the parameters in every log.
	err = conn.QueryRow(r.Context(), "SELECT * FROM pg_datapunk.scim_request($1, $2, $3) AS decrypted_request", r.Method, url.String(), string(body)).Scan(&status, &response)
	return status, response, err
}
