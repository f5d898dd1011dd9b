package api

import (
	"cmp"
	"context"
	"encoding/json"
	"net"
	"net/http"
	"net/netip"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/types/safesql"
)

// Tx is a transaction in a pooled session of a client's role. It has to be closed, and should be before the response is written,
// so that a slow client holds no session.
type Tx struct {
	// Conn is valid until Commit or Close.
	Conn ext.ClientConn

	ctx      context.Context
	endpoint *Endpoint
	session  *session
	readOnly bool
}

// TxOptions describe a transaction.
type TxOptions struct {
	ReadOnly bool
	// Schemas begin the search path.
	Schemas []string
	// Settings are set locally before the first statement, such as transaction_isolation.
	Settings map[string]string
	// ServiceRole, if not empty, runs the transaction as that role instead of the client's, and without the request hooks. It is for a
	// service's own statements.
	ServiceRole string
	// WithoutPostgREST leaves out pgrst.db_pre_request, which only concerns what PostgREST serves.
	WithoutPostgREST bool
}

// Begin starts a transaction with the settings request.jwt.claims, request.method, request.path, request.headers and request.cookies,
// and calls the request hooks. A long-lived connection can use a copy of its Request with a newer Endpoint and Identity.
func (r *Request) Begin(ctx context.Context, o TxOptions) (*Tx, error) {
	role, endpoint := r.Identity.Role, r.Endpoint
	if o.ServiceRole != "" {
		account, _ := r.Catalog.Find(desc.Lookup{Class: desc.ClassRole, Name: o.ServiceRole}).(*desc.Role)
		if account == nil {
			return nil, NotPrepared("role " + o.ServiceRole)
		}
		role = ext.Name{OID: account.OID, Name: account.Name}
		endpoint = new(*endpoint)
		endpoint.authenticator = "" // triggers take that session_user for a client's request
	}
	s, err := r.pool.acquire(ctx, endpoint, role)
	if err != nil {
		return nil, err
	}
	s.setAddress(r.HTTP)
	tx := &Tx{Conn: s.ClientConn, ctx: ctx, endpoint: r.Endpoint, session: s, readOnly: o.ReadOnly}
	if err = tx.begin(o); err == nil {
		err = tx.Enter(r, o)
	}
	if err != nil {
		tx.Close()
		return nil, err
	}
	return tx, nil
}

func (tx *Tx) begin(o TxOptions) error {
	if !tx.session.used { // most requests have the same path, and each change of it makes the session reread its settings
		tx.session.used = true
		if _, err := tx.Query("SELECT pg_catalog.set_config('search_path', $1, false)", tx.endpoint.searchPath(o)); err != nil {
			return err
		}
		tx.Conn.Recycle() // accepts that change
	}
	if tx.readOnly {
		return tx.Conn.BeginReadOnly(tx.ctx)
	}
	_, err := tx.Conn.Exec(tx.ctx, "BEGIN")
	return err
}

func (e *Endpoint) searchPath(o TxOptions) string {
	var path []string
	for _, schemas := range [][]string{o.Schemas, e.Config.ExtraSearchPath} {
		for _, name := range schemas {
			path = append(path, ext.QuoteName(name))
		}
	}
	return strings.Join(path, ", ")
}

// Enter prepares the transaction for a further request of the same client, as Begin does for the first. ReadOnly cannot change.
func (tx *Tx) Enter(r *Request, o TxOptions) (err error) {
	set := tx.Conn.SetLocal
	if path := r.searchPath(o); path != tx.Conn.Current("search_path") {
		err = set("search_path", path)
	}
	err = cmp.Or(err, set("request.jwt.claims", r.Identity.Claims), set("request.method", r.HTTP.Method),
		set("request.path", validText(r.Path)), set("request.headers", headersJSON(r.HTTP)), set("request.cookies", cookiesJSON(r.HTTP)))
	for name, value := range o.Settings {
		err = cmp.Or(err, set(name, value))
	}
	for _, hook := range r.Config.Hooks {
		if err == nil && o.ServiceRole == "" && (!o.WithoutPostgREST || hook == r.Config.PreRequest) {
			_, err = tx.Query(safesql.Format("SELECT %s", safesql.Unchecked(hook)).String())
		}
	}
	return err
}

// Query runs one statement. The types of its parameters are inferred, and the plan of a repeated text is cached.
func (tx *Tx) Query(sql string, args ...any) (rows []ext.Row, err error) {
	err = tx.Conn.QueryOne(tx.ctx, sql, func(row ext.Row) error { rows = append(rows, row); return nil }, args...)
	if err != nil {
		return nil, cmp.Or(tx.ctx.Err(), err)
	}
	return rows, nil
}

// Commit commits and closes the transaction. It must not follow an error of Query.
func (tx *Tx) Commit() error {
	defer tx.Close()
	if tx.readOnly {
		return tx.Conn.CommitReadOnly(tx.ctx)
	}
	_, err := tx.Conn.Exec(tx.ctx, "COMMIT")
	return err
}

// Close rolls back what is not committed. It may be repeated.
func (tx *Tx) Close() {
	if tx.Conn == nil {
		return
	}
	if tx.Conn.InTransaction() {
		_, _ = tx.Conn.Exec(tx.ctx, "ROLLBACK") // after a failure, the pool closes the session
	}
	reusable := !tx.Conn.InTransaction() && tx.Conn.Recycle()
	tx.Conn = nil
	tx.endpoint.pool.release(tx.session, reusable)
}

func (s *session) setAddress(r *http.Request) {
	if s.address == r.RemoteAddr {
		return
	}
	var remote net.Addr = &net.UnixAddr{Net: "unix"}
	if address, err := netip.ParseAddrPort(r.RemoteAddr); err == nil {
		remote = net.TCPAddrFromAddrPort(address)
	}
	local, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	s.address = r.RemoteAddr
	s.SetAddress(remote, local)
}

func validText(text string) string {
	return strings.ToValidUTF8(strings.ReplaceAll(text, "\x00", "\ufffd"), "\ufffd")
}

// headersJSON leaves out Basic authentication, which a browser may remember from the node's other routes.
func headersJSON(r *http.Request) string {
	out := AppendJSONString(append(make([]byte, 0, 512), `{"host":`...), r.Host)
	for name, values := range r.Header {
		value := strings.Join(values, ", ")
		if name == "Authorization" && strings.HasPrefix(value, "Basic ") {
			continue
		}
		out = AppendJSONString(append(out, ','), strings.ToLower(name))
		out = AppendJSONString(append(out, ':'), value)
	}
	return string(append(out, '}'))
}

func cookiesJSON(r *http.Request) string {
	var members []string
	for _, c := range r.Cookies() {
		members = append(members, string(AppendJSONString(append(AppendJSONString(nil, c.Name), ':'), c.Value)))
	}
	return "{" + strings.Join(members, ",") + "}"
}

// AppendJSONString appends text as a JSON string.
func AppendJSONString(out []byte, text string) []byte {
	for i := range len(text) {
		if c := text[i]; c < ' ' || c > '~' || c == '"' || c == '\\' {
			quoted, _ := json.Marshal(text) // cannot fail for a string
			return append(out, quoted...)
		}
	}
	return append(append(append(out, '"'), text...), '"')
}
