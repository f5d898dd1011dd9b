package auth

import (
	"cmp"
	"context"
	"time"

	"datapunk/ext"
	"datapunk/feature/internal/outbox"
)

const (
	auditRetention   = 90 * 24 * time.Hour
	maxAuditEntries  = 1_000_000
	tokenRetention   = 30 * 24 * time.Hour // how long the reuse of a refresh token ends its session
	maxRevokedTokens = 1000                // of a session
)

var mailHistory = ext.History{Table: "datapunk_auth.mail", Order: "created"}

// jobs lists the dispatcher only if there is a mail server, since it polls.
func jobs(ctx context.Context, h ext.Host, database string) (list []ext.Job, err error) {
	c, err := readConfig(ctx, h, database)
	if err != nil || c.keys.local == nil {
		return nil, err
	}
	if c.sendsMail() {
		list, err = outbox.Outbox{Extension: extension, Poll: pollMail, Prune: func(ext.Session) error { return nil }}.Jobs(ctx, h, database)
	}
	return append(list, ext.Job{ID: 2, Name: "cleanup", Schedule: ext.Every(time.Hour), Overlap: ext.OverlapSkip, MaxRunning: 1000,
		Run: func(ctx context.Context, _ ext.JobRun) (string, error) { return "", cleanUp(ctx, h, database) }}), err
}

func readConfig(ctx context.Context, h ext.Host, database string) (c *config, err error) {
	err = ext.WithSession(ctx, h, ext.Login{Database: database, Application: extension}, func(s ext.Session) error {
		c, err = loadConfig(s)
		return err
	})
	return c, err
}

// cleanUp removes what has expired. Requests do not depend on it.
func cleanUp(ctx context.Context, h ext.Host, database string) error {
	c, err := readConfig(ctx, h, database)
	if err == nil {
		err = ext.WithSession(ctx, h, ext.Login{Database: database, Application: extension}, func(s ext.Session) error { return mailHistory.Expire(s, "7 days") })
	}
	if err != nil {
		return err
	}
	conn, err := ext.ConnectWorker(ctx, h, ext.Login{Database: database, Role: serviceRole, Maintenance: true, Application: extension}, "search_path=auth")
	if err != nil {
		return err
	}
	defer conn.Close()
	remove := func(sql string, args ...any) { // a user's foreign key or trigger on one table must not let the others grow
		_, failure := conn.Exec(ctx, sql, args...)
		err = cmp.Or(err, failure)
	}
	remove("DELETE FROM auth.sessions WHERE "+expiredSession, c.SessionTimeout.duration(), c.SessionLifetime.duration())
	remove(`DELETE FROM auth.refresh_tokens r WHERE (revoked OR session_id IS NULL) AND updated_at < now() - $1::interval
		AND NOT EXISTS (SELECT FROM auth.refresh_tokens c WHERE c.session_id = r.session_id AND c.parent = r.token AND NOT c.revoked)`, tokenRetention)
	remove(`DELETE FROM auth.refresh_tokens WHERE id IN (SELECT id FROM (
		SELECT id, row_number() OVER (PARTITION BY session_id ORDER BY id DESC) n FROM auth.refresh_tokens WHERE revoked) r WHERE n > $1)`, maxRevokedTokens)
	remove("DELETE FROM auth.one_time_tokens WHERE created_at < now() AT TIME ZONE 'UTC' - $1::interval", c.LinkLifetime.duration())
	remove("DELETE FROM auth.flow_state WHERE created_at < now() - $1::interval", max(c.LinkLifetime.duration(), oauthLifetime))
	remove("DELETE FROM auth.mfa_challenges WHERE created_at < now() - interval '1 hour'")
	remove("DELETE FROM auth.mfa_factors WHERE status = 'unverified' AND updated_at < now() - interval '1 day'")
	remove("DELETE FROM auth.audit_log_entries WHERE created_at < now() - $1::interval", auditRetention)
	remove(`DELETE FROM auth.audit_log_entries WHERE created_at <= (
		SELECT created_at FROM auth.audit_log_entries WHERE created_at IS NOT NULL ORDER BY 1 DESC OFFSET $1 LIMIT 1)`, maxAuditEntries)
	return err
}
