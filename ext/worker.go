package ext

import (
	"context"
	"strings"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/privilege"
	"datapunk/internal/pgerr"
	"datapunk/internal/retry"
	"datapunk/sql/redact"
	"datapunk/types"
)

// What Continuous jobs share.

// WorkerSettings overrides the settings of a role that would break a job which stores positions.
const WorkerSettings = `SET default_transaction_isolation = 'read committed'; SET default_transaction_read_only = off; SET synchronous_commit = on;
	SET statement_timeout = 0; SET transaction_timeout = 0; SET intervalstyle = postgres`

// ConnectWorker opens a session with WorkerSettings and further settings, which are written name=value. The caller has to close it.
func ConnectWorker(ctx context.Context, h Host, login Login, settings ...string) (Conn, error) {
	conn, err := h.Connect(login)
	if err != nil {
		return nil, err
	}
	if err := ConfigureWorker(ctx, conn, settings...); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// ConfigureWorker gives the settings of ConnectWorker to a session from Host.ConnectClient.
func ConfigureWorker(ctx context.Context, conn Conn, settings ...string) error {
	if _, err := conn.Exec(ctx, WorkerSettings); err != nil || len(settings) == 0 {
		return err
	}
	return conn.Do(ctx, func(s Session) error {
		for _, setting := range settings {
			name, value, _ := strings.Cut(setting, "=")
			if err := s.Env().Settings.Set(name, value, false); err != nil {
				return err
			}
		}
		return nil
	})
}

// WithWorker runs fn in one transaction of a session from ConnectWorker.
func WithWorker(ctx context.Context, h Host, login Login, fn func(Session) error, settings ...string) error {
	conn, err := ConnectWorker(ctx, h, login, settings...)
	if err != nil {
		return err
	}
	defer conn.Close()
	return conn.Do(ctx, fn)
}

// ConnectMaintainer is ConnectWorker for the current owner of a relation, with pg_catalog as the search path. It fills in
// login.Role and login.Maintenance.
func ConnectMaintainer(ctx context.Context, h Host, login Login, relation types.OID, settings ...string) (Conn, error) {
	c, err := h.Catalog(login.Database)
	if err != nil {
		return nil, err
	}
	r := c.Relation(relation)
	if r == nil || c.Role(r.Owner) == nil {
		return nil, pgerr.Newf(pgerr.UndefinedTable, "relation with OID %d does not exist", relation)
	}
	login.Role, login.Maintenance = c.Role(r.Owner).Name, true
	return ConnectWorker(ctx, h, login, append([]string{"search_path=pg_catalog, pg_temp"}, settings...)...)
}

// CheckOwner returns an error if a role was dropped or has lost LOGIN or CONNECT. The job runner and sessions check that themselves,
// so it is for status views, and for jobs that serve many roles.
func CheckOwner(h Host, database string, role types.OID) error {
	c, err := h.Catalog(database)
	if err != nil {
		return err
	}
	return privilege.MayRunWorkers(c, c.Role(role), catalog.DatabaseNamed(c, database))
}

// MaxBackOff is the longest wait of BackOff.
const MaxBackOff = 30 * time.Second

// BackOff waits exponentially long after a number of consecutive failures. It stops early if wanted, which it calls every second,
// reports false.
func BackOff(ctx context.Context, h Host, failures int64, wanted func() bool) {
	for left := retry.Default.Delay(int(failures)); left > 0; left -= time.Second {
		if !h.Sleep(ctx, min(left, time.Second)) || !wanted() {
			return
		}
	}
}

// ErrorText returns an error with its detail, hint and context, as valid text of limited length and without secrets.
func ErrorText(err error) string {
	const maxLength = 4000
	e := redact.Error(pgerr.Of(err), "")
	text := e.Message
	for _, part := range [][2]string{{"DETAIL", e.Detail}, {"HINT", e.Hint}, {"CONTEXT", e.Where}} {
		if part[1] != "" {
			text += "\n" + part[0] + ":  " + part[1]
		}
	}
	return strings.ToValidUTF8(strings.ReplaceAll(text[:min(len(text), maxLength)], "\x00", "?"), "?")
}
