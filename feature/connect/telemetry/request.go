package telemetry

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/ext"
	"datapunk/feature/connect/load"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
)

// endpoint is a route that writes.
type endpoint struct {
	protocol string
	database string // the query parameter that names it
	write    func(*request) error
}

// request is an authenticated write.
type request struct {
	*http.Request
	load.Ledger
	conn    *pgx.Conn
	host    ext.Host
	memory  budget.Growth
	reasons []string // of the first rejections
}

func (e endpoint) serve(w http.ResponseWriter, r *http.Request, gate ext.Gate) error {
	host, err := gate.Host()
	if err != nil {
		return err
	}
	c, err := countersOf(host, e.protocol)
	if err != nil {
		return err
	}
	c.requests.Add(1)
	write := &request{Request: r, host: host, memory: budget.Growth{Stop: r.Context().Err}}
	err = e.run(write, gate)
	if c.add(write.Ledger); err != nil {
		c.failures.Add(1)
		return writeError(w, err)
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func (e endpoint) run(r *request, gate ext.Gate) (err error) {
	query := r.URL.Query()
	login := ext.Credentials{User: query.Get("u"), Password: query.Get("p"), Database: cmp.Or(query.Get(e.database), query.Get("database")),
		Settings: map[string]string{"application_name": e.protocol, "default_transaction_isolation": "read committed"}}
	if user, password, ok := r.BasicAuth(); ok {
		login.User, login.Password = user, password
	} else if scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " "); strings.EqualFold(scheme, "Token") || strings.EqualFold(scheme, "Bearer") {
		login.User, login.Password, _ = strings.Cut(token, ":")
	}
	if r.conn, err = gate.Login(r.Context(), login); err != nil {
		return err
	}
	defer r.conn.Close(r.Context())
	if err := e.write(r); err != nil {
		return err
	}
	if err := r.Balance(); err != nil || r.Rejected == 0 {
		return err
	}
	return refuse(http.StatusBadRequest, "partial write: %s dropped=%d", strings.Join(r.reasons, "; "), r.Rejected)
}

// reject notes lines or samples that a retry would not store either. The others are still written, because senders drop a refused batch.
func (r *request) reject(count int, where string, reason error) {
	const maxReasons = 10
	if r.Rejected += int64(count); len(r.reasons) < maxReasons {
		r.reasons = append(r.reasons, fmt.Sprintf("%.100s: %.300s", where, reason))
	}
}

// refusal is an error with an HTTP status.
type refusal struct {
	status  int
	message string
}

func (r refusal) Error() string { return r.message }

func refuse(status int, format string, args ...any) error {
	return refusal{status, fmt.Sprintf(format, args...)}
}

func sqlState(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return string(pgerr.Of(err).Code)
}

// statusOf returns 4xx only for errors that are known to last, since senders discard the data then. They retry after 5xx.
func statusOf(err error) int {
	if r, ok := errors.AsType[refusal](err); ok {
		return r.status
	} else if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return http.StatusRequestEntityTooLarge
	}
	code := sqlState(err)
	switch code {
	case "42501":
		return http.StatusForbidden
	case "42P01": // a table was dropped meanwhile
		return http.StatusServiceUnavailable
	}
	switch code[:min(len(code), 2)] {
	case "28":
		return http.StatusUnauthorized
	case "3D":
		return http.StatusNotFound
	case "0A", "21", "22", "23", "3F", "42", "44", "54", "P0":
		return http.StatusBadRequest
	}
	return http.StatusServiceUnavailable
}

// writeError sends the members that clients of InfluxDB 1 and 2 read.
func writeError(w http.ResponseWriter, err error) error {
	status, message := statusOf(err), err.Error()
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		message = e.Error()
	}
	code := strings.ToLower(http.StatusText(status))
	switch status {
	case http.StatusBadRequest:
		code = "invalid"
	case http.StatusRequestEntityTooLarge:
		code = "request too large"
	case http.StatusUnauthorized:
		w.Header().Set("WWW-Authenticate", `Basic realm="Datapunk", charset="UTF-8"`)
	case http.StatusServiceUnavailable:
		code = "unavailable"
		w.Header().Set("Retry-After", "1")
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	return json.NewEncoder(w).Encode(map[string]string{"code": code, "message": message, "error": message})
}
