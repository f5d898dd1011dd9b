package storage

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"time"

	"datapunk/ext"
	"datapunk/feature/app/api"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

const (
	jsonType     = "application/json; charset=utf-8"
	maxJSONBytes = 2 << 20
	maxBatch     = 1000 // names in a request, and entries in a response
	// transactionTimeout bounds each step of a transfer, which has no deadline as a whole.
	transactionTimeout = time.Minute
)

type request struct {
	*api.Request
	w            http.ResponseWriter
	ctx          context.Context
	route        *route
	bucket, name string
	admin        types.OID
	node         *node
}

// extend replaces the request's deadline by one for each read and write, and returns its body.
func (r *request) extend(maxBody int64) io.Reader {
	extended := r.Gate.Extend(maxBody)
	r.ctx = extended.Context()
	return extended.Body
}

func (r *request) decode(into any) error {
	data, err := r.Memory.ReadAll(http.MaxBytesReader(r.w, r.HTTP.Body, maxJSONBytes))
	if err != nil {
		return errBody(err)
	}
	if err := r.Memory.Charge(8 * len(data)); err != nil { // an array of short strings grows that much
		return err
	}
	if err := json.Unmarshal(data, into); err != nil {
		return errInvalid("invalid JSON body: %v", err)
	}
	return nil
}

// lenient is a number or Boolean that a client may also send as a string, as Supabase's client for Python does.
type lenient[T int32 | float64 | bool] struct{ value T }

func (l *lenient[T]) UnmarshalJSON(text []byte) error {
	return json.Unmarshal(bytes.Trim(text, `"`), &l.value)
}

func (r *request) reply(body any) error {
	r.w.Header().Set("Content-Type", jsonType)
	return json.NewEncoder(r.w).Encode(body)
}

func (r *request) replyMessage(text string) error { return r.reply(record{"message": text}) }

// subject returns the claim sub, or "".
func (r *request) subject() string {
	var claims map[string]any
	_ = json.Unmarshal([]byte(r.Identity.Claims), &claims) // the gateway has parsed them
	subject, _ := claims["sub"].(string)
	return subject
}

// owner returns the values of the columns owner and owner_id.
func (r *request) owner() (uuid, text any) {
	subject := r.subject()
	if isUUID(subject) {
		return subject, subject
	}
	return nil, ext.NullIf(subject, "")
}

// mode says how a transaction runs.
type mode uint8

const (
	writing    mode = 0
	reading    mode = 1 << iota // from one snapshot
	trial                       // rolled back
	asService                   // as the owner of the schema, like all requests without an identity
	privileged                  // as service_role, with only that claim
)

type transaction struct {
	*api.Tx
	r    *request
	ctx  context.Context
	mode mode
}

func (r *request) transact(m mode, fn func(transaction) error) error {
	ctx, cancel := context.WithTimeout(r.ctx, transactionTimeout)
	defer cancel()
	// A schema from Supabase has triggers that refuse deletions without the second setting.
	o := api.TxOptions{ReadOnly: m&reading != 0, Schemas: []string{"storage"}, WithoutPostgREST: true,
		Settings: map[string]string{"storage.operation": r.route.operation, "storage.allow_delete_query": "true", "transaction_isolation": "read committed"}}
	if o.ReadOnly {
		o.Settings["transaction_isolation"] = "repeatable read"
	}
	if m&asService != 0 || r.Identity.Role.OID == 0 {
		o.ServiceRole = adminRole
	}
	if m&privileged != 0 {
		o.ServiceRole, o.Settings["request.jwt.claims"] = serviceRole, `{"role":"`+serviceRole+`"}`
	}
	tx, err := r.Begin(ctx, o)
	if err != nil {
		return err
	}
	defer tx.Close()
	if err := fn(transaction{tx, r, ctx, m}); err != nil || m&trial != 0 {
		return err
	}
	return tx.Commit()
}

const maxAttempts = 5

// retryDeadlocks is for a change of several objects, which can deadlock with another.
func retryDeadlocks(change func() error) error {
	for i := 1; ; i++ {
		if err := change(); i == maxAttempts || !pgerr.Is(err, pgerr.TRDeadlockDetected) {
			return err
		}
	}
}

// change runs a statement as the client, and reports whether it has changed a row. Unlike RETURNING, that needs no policy for SELECT.
func (tx transaction) change(sql string, args ...any) (bool, error) {
	tag, err := tx.Conn.Exec(tx.ctx, sql, args...)
	return err == nil && !strings.HasSuffix(tag, " 0"), err
}

// asAdmin is adminSession.run.
func (tx transaction) asAdmin(sql string, args ...any) (rows []ext.Row, count int64, err error) {
	err = tx.Conn.Do(tx.ctx, func(s ext.Session) (err error) {
		rows, count, err = adminSession{s, tx.r.admin}.run(sql, args...)
		return err
	})
	return rows, count, err
}

// record is an object of a response.
type record = map[string]any

// records runs a statement as the client, and charges its rows. columns lists their names.
func (tx transaction) records(columns, sql string, args ...any) ([]record, error) {
	list := []record{}
	err := tx.Conn.QueryOne(tx.ctx, sql, func(row ext.Row) error {
		r, err := tx.r.newRecord(columns, row)
		list = append(list, r)
		return err
	}, args...)
	return list, err
}

// read is records in a transaction of its own.
func (r *request) read(columns, sql string, args ...any) (list []record, err error) {
	err = r.transact(reading, func(tx transaction) (err error) { list, err = tx.records(columns, sql, args...); return err })
	return list, err
}

func (r *request) newRecord(columns string, row ext.Row) (record, error) {
	out, size := record{}, 0
	for i, name := range strings.Split(columns, ", ") {
		out[name], size = row[i], size+100+3*len(row.Text(i)) // with the copies that encoding makes
		switch value := row[i].(type) {
		case time.Time:
			out[name] = formatTime(value)
		case string:
			if name == "metadata" || name == "user_metadata" || name == "allowed_mime_types" {
				out[name] = json.RawMessage(value)
			}
		}
	}
	return out, r.Memory.Charge(size)
}

func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }
