package auth

import (
	"cmp"
	"encoding/hex"
	"errors"

	"datapunk/ext"
	"datapunk/feature/app/api"
	"datapunk/internal/pgerr"
)

// tx is a transaction of the service's role. After the first error its statements do nothing and return no rows, and transact
// returns that error, whatever the caller has concluded from the missing rows.
type tx struct {
	*call
	inner    *api.Tx
	err      error
	signedIn bool
	mails    []hookedMail
}

// txSettings give triggers what they get in Supabase: no client's claims, and a search path on which no other role can create objects.
var txSettings = map[string]string{"search_path": "auth", "request.jwt.claims": "", "request.headers": "", "request.cookies": "",
	"transaction_isolation": "read committed"}

// defaultTimeout keeps a slow hook or trigger from holding the sessions that all services share.
const defaultTimeout = "10s"

// maxRuns allows for an interruption by each hook, and for conflicts.
const maxRuns = 6

// transact commits unless fn fails. It repeats fn after an interruption, and after a conflict such as two sign-ups with one address.
func transact[T any](c *call, fn func(*tx) (T, error)) (result T, err error) {
	for run, counted := 1, len(c.onFailure); ; run++ {
		result, err = attempt(c, false, fn)
		i, interrupted := errors.AsType[*interruption](err)
		if run == maxRuns || !interrupted && !isConflict(err) {
			return result, err
		}
		c.refund(counted)
		if interrupted {
			if c.replies[i.key], err = i.ask(); err != nil {
				return result, err
			}
		}
	}
}

func isConflict(err error) bool {
	e, _ := errors.AsType[*pgerr.Error](err)
	return e != nil && (e.Code == pgerr.TRDeadlockDetected || e.Code == pgerr.UniqueViolation && e.Schema == "auth")
}

// interruption is the error of a transaction that needs a hook's reply.
type interruption struct {
	key string
	ask func() (hookReply, error)
}

func (i *interruption) Error() string {
	return "the transaction has kept changing while it waited for hooks"
}

// outside returns the result of ask, which must not run in a transaction (U3). The first call with a key interrupts the transaction,
// which is rolled back, and repeated once ask has succeeded.
func (t *tx) outside(key string, ask func() (hookReply, error)) hookReply {
	reply, asked := t.replies[key]
	if !asked && t.err == nil {
		t.err = &interruption{key, ask}
	}
	return reply
}

// newID returns the ID of the request's new user or session. It stays the same when the transaction is repeated, since hooks learn it.
func (t *tx) newID(of *string) string {
	if *of == "" && t.err == nil {
		*of = t.uuid()
	}
	return *of
}

// read is transact for a function that changes and locks nothing.
func read[T any](c *call, fn func(*tx) (T, error)) (T, error) { return attempt(c, true, fn) }

func attempt[T any](c *call, readOnly bool, fn func(*tx) (T, error)) (result T, err error) {
	inner, err := c.Begin(c.ctx, api.TxOptions{ReadOnly: readOnly, ServiceRole: serviceRole, Settings: txSettings})
	if err != nil {
		return result, err
	}
	defer inner.Close()
	t := &tx{call: c, inner: inner}
	if inner.Conn.Current("statement_timeout") == "0" {
		t.err = inner.Conn.SetLocal("statement_timeout", defaultTimeout)
	}
	result, err = fn(t)
	var afterCommit func() error
	if err = cmp.Or(t.err, err); err == nil {
		afterCommit, err = t.handOverMail()
	}
	if err == nil {
		err = inner.Commit()
	}
	if err == nil && t.signedIn {
		c.counters().signIns.Add(1)
	}
	if err == nil && afterCommit != nil {
		c.onFailure = nil // the endpoint may send the mail although the call fails
		err = afterCommit()
	}
	return result, err
}

func (t *tx) rows(sql string, args ...any) (rows []ext.Row) {
	if t.err == nil {
		rows, t.err = t.inner.Query(sql, args...)
	}
	return rows
}

func (t *tx) exec(sql string, args ...any) { t.rows(sql, args...) }

// row returns the first row, or nil.
func (t *tx) row(sql string, args ...any) ext.Row {
	if rows := t.rows(sql, args...); len(rows) > 0 {
		return rows[0]
	}
	return nil
}

// do is for the extension's own tables.
func (t *tx) do(fn func(ext.Session) error) {
	if t.err == nil {
		t.err = t.inner.Conn.Do(t.ctx, fn)
	}
}

func (t *tx) random(n int) []byte {
	b := make([]byte, n)
	t.do(func(s ext.Session) error { s.Env().Random.Bytes(b); return nil })
	return b
}

// secret returns 224 random bits.
func (t *tx) secret() string { return hex.EncodeToString(t.random(28)) }

func (t *tx) uuid() string { return uuidOf(t.secret()) }

// uuidOf makes a UUID of version 4 from at least 30 hexadecimal digits.
func uuidOf(digits string) string {
	return digits[:8] + "-" + digits[8:12] + "-4" + digits[12:15] + "-8" + digits[15:18] + "-" + digits[18:30]
}

// audit records an action of a user, or of an administrator on that user.
func (t *tx) audit(action string, u *user, traits object) {
	payload := object{"action": action, "actor_id": u.ID, "actor_username": u.Email, "actor_via_sso": false}
	if t.byAdmin {
		payload["actor_id"], payload["actor_username"] = nilUUID, t.Identity.Role.Name
		traits = traits.with(object{"user_id": u.ID, "user_email": u.Email})
	}
	if traits != nil {
		payload["traits"] = traits
	}
	t.exec("INSERT INTO auth.audit_log_entries (instance_id, id, payload, created_at, ip_address) VALUES ($1, gen_random_uuid(), $2, clock_timestamp(), $3)",
		nilUUID, payload, t.address())
}
