package console

import (
	"cmp"
	"errors"
	"net/http"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/ext"
	"datapunk/internal/pgerr"
)

// request is one of the console's API.
type request struct {
	*http.Request
	w     http.ResponseWriter
	gate  ext.Gate
	host  ext.Host
	state *state
	login *login
}

func newRequest(w http.ResponseWriter, r *http.Request, gate ext.Gate) (*request, error) {
	w.Header().Set("WWW-Authenticate", "Bearer") // for Basic, the browser would open a dialog of its own
	h, err := gate.Host()
	if err != nil {
		return nil, err
	}
	s, err := stateOf(h)
	return &request{Request: r, w: w, gate: gate, host: h, state: s}, err
}

func authenticated(serve func(*request) error) func(http.ResponseWriter, *http.Request, ext.Gate) error {
	return func(w http.ResponseWriter, incoming *http.Request, gate ext.Gate) error {
		r, err := newRequest(w, incoming, gate)
		if err != nil {
			return err
		}
		if r.login = r.state.logins.find(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "), false); r.login == nil {
			return pgerr.New(pgerr.InvalidAuthorizationSpecification, "the login has expired, or the node has restarted or lost the leadership")
		}
		return serve(r)
	}
}

const maxLoginBytes = 16 << 10

// serveLogin exchanges a password, an authorization code or a link's token for a bearer token.
func serveLogin(w http.ResponseWriter, incoming *http.Request, gate ext.Gate) error {
	r, err := newRequest(w, incoming, gate)
	if err != nil {
		return err
	}
	var body struct{ User, Password, Database, Link, Code, State, Verifier string }
	if err := readJSON(http.MaxBytesReader(w, r.Body, maxLoginBytes), &body); err != nil {
		return err
	}
	if body.Code != "" {
		c, err := r.finishSignOn(body.Verifier, body.State, body.Code)
		if err != nil {
			return err
		}
		c.User, c.Database = cmp.Or(body.User, c.User), cmp.Or(body.Database, "postgres")
		r.login = &login{Credentials: c}
	} else if body.Link == "" {
		r.login = &login{Credentials: ext.Credentials{User: body.User, Password: body.Password, Database: cmp.Or(body.Database, "postgres")}}
	} else if r.login = r.state.links.find(body.Link, true); r.login == nil {
		return pgerr.New(pgerr.InvalidAuthorizationSpecification, "this link has been used or has expired").WithHint("datapunk console prints a new one.")
	}
	conn, err := r.connect(target{Mode: nodeMode}, nil)
	if err != nil {
		return err
	}
	defer conn.Close(r.Context())
	return writeJSON(w, map[string]string{"token": r.state.logins.issue(r.login.Credentials), "user": r.login.User, "database": r.login.Database})
}

func (r *request) logout() error {
	r.state.logins.revoke(func(l *login) bool { return l == r.login })
	return nil
}

// mode says which settings a session has.
type mode string

const (
	userMode    mode = ""        // the role's own
	readMode    mode = "read"    // the same, for one statement in a read-only transaction
	catalogMode mode = "catalog" // for the console's statements, whose names no user's object may capture
	nodeMode    mode = "node"    // the same, read-only and on this node, so that it works without a quorum
)

func (r *request) connect(t target, onNotice pgconn.NoticeHandler) (*pgconn.PgConn, error) {
	c := r.login.Credentials
	c.Database, c.OnNotice = cmp.Or(t.Database, c.Database), onNotice
	c.Settings = map[string]string{"application_name": "console", "datestyle": "ISO", "extra_float_digits": "1"}
	if t.TimeZone != "" && t.Editor == "" { // an editor's session has to be able to return to the database's
		c.Settings["timezone"] = t.TimeZone
	}
	switch t.Mode {
	case userMode, readMode:
	case nodeMode:
		c.Settings["default_transaction_read_only"], c.Settings["datapunk.max_staleness"] = "on", "-1"
		fallthrough
	case catalogMode:
		c.Settings["search_path"], c.Settings["application_name"] = "pg_catalog, pg_temp", "console page"
	default:
		return nil, pgerr.Newf(pgerr.InvalidParameterValue, "unknown mode %q", t.Mode)
	}
	conn, err := r.gate.Login(r.Context(), c)
	if e, ok := errors.AsType[*pgconn.PgError](err); ok && strings.HasPrefix(e.Code, "28") && c.Database != r.login.Database {
		// Status 401 would log the browser out, although pg_hba.conf may reject only this database.
		return nil, pgerr.New(pgerr.InsufficientPrivilege, e.Message).WithHint("Choose another database, or log in again.")
	}
	if err != nil {
		return nil, err
	}
	return conn.PgConn(), nil
}
