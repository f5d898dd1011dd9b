package auth

import (
	"context"
	"net/http"
	"time"

	"datapunk/ext"
	"datapunk/feature/app/api"
	"datapunk/feature/internal/outbox"
)

const (
	maxQueuedMails  = 10_000
	maxKeptMails    = 1000 // besides those that are queued
	maxMailAttempts = 10   // after 2, 4, 8 … seconds, about 17 minutes in all
	mailConcurrency = 4
)

// send issues a one-time token, and stores its mail in the same transaction, unless a hook delivers it.
func (t *tx) send(kind linkKind, u *user, recipient string) {
	l, state := t.issue(kind, u, recipient), "inbox"
	if t.mailed = true; t.config.hook(sendEmail) != nil {
		t.mails = append(t.mails, hookedMail{kind, u, l})
		return
	}
	full := false
	t.do(func(s ext.Session) error {
		subject, body, err := t.config.render(s.Host(), kind.template, mailValues{ConfirmationURL: l.url, Token: l.code, TokenHash: l.token,
			SiteURL: t.config.SiteURL, RedirectTo: l.destination, Email: u.Email, NewEmail: u.NewEmail, Data: u.UserMetadata})
		if err != nil {
			return err
		}
		if t.config.sendsMail() {
			state = "queued"
			outbox.Wake(s, extension)
		}
		// The alias makes the logs hide the parameters.
		rows, err := s.System(`INSERT INTO datapunk_auth.mail AS create_secret (recipient, template, subject, body, link, code, state, installation)
			VALUES ($1, $2, $3, $4, nullif($5, ''), $6, $7, $8) RETURNING id`, recipient, kind.template, subject, body, l.url, l.code, state, t.config.installation)
		if err == nil {
			full, err = trimMail(s, rows[0].Int(0), t.config)
		}
		return err
	})
	if full {
		t.err = api.Errorf(http.StatusTooManyRequests, "over_email_send_rate_limit", "Too many mails are waiting for the mail server")
	}
}

// trimMail enforces the caps when a mail is added, since a branch runs no jobs.
func trimMail(s ext.Session, newest int64, c *config) (full bool, err error) {
	_, err = s.System(`DELETE FROM datapunk_auth.mail WHERE id IN (SELECT id FROM datapunk_auth.mail
		WHERE id <= $1 AND (state <> 'queued' OR installation <> $2) FOR UPDATE SKIP LOCKED)`, newest-maxKeptMails, c.installation)
	if err != nil || !c.sendsMail() {
		return false, err
	}
	rows, err := s.System("SELECT 1 FROM datapunk_auth.mail WHERE id <= $1 AND state = 'queued' AND installation = $2 LIMIT 1", newest-maxQueuedMails, c.installation)
	return len(rows) > 0, err
}

func pollMail(s ext.Session, running map[int64]*outbox.Task) (start []*outbox.Task, wait time.Duration, err error) {
	rows, err := s.System("SELECT id FROM datapunk_auth.mail WHERE state = 'queued' AND due <= now() ORDER BY due, id LIMIT $1", 2*mailConcurrency)
	h, login := s.Host(), ext.Login{Database: s.Database().Name, Application: extension}
	for _, row := range rows {
		if id := row.Int(0); running[id] == nil && len(running)+len(start) < mailConcurrency {
			start = append(start, &outbox.Task{ID: id, Run: func(ctx context.Context) error { return deliver(ctx, h, login, id) }})
		}
	}
	return start, outbox.PollInterval, err
}

// deliver makes one attempt, and holds no session meanwhile.
func deliver(ctx context.Context, h ext.Host, login ext.Login, id int64) error {
	var c *config
	var rows []ext.Row
	err := ext.WithSession(ctx, h, login, func(s ext.Session) (err error) {
		if c, err = loadConfig(s); err == nil {
			rows, err = s.System(`SELECT recipient, subject, body, attempts, installation = $2 AND created > now() - $3::interval
				FROM datapunk_auth.mail WHERE id = $1 AND state = 'queued'`, id, c.installation, c.LinkLifetime.duration())
		}
		return err
	})
	if err != nil || len(rows) == 0 {
		return err
	}
	var mail struct {
		recipient, subject, body string
		attempts                 int64
		current                  bool
	}
	if err := rows[0].Scan(&mail.recipient, &mail.subject, &mail.body, &mail.attempts, &mail.current); err != nil {
		return err
	}
	state, problem := "sent", ""
	if !c.sendsMail() || !mail.current {
		state, problem = "failed", "its link has expired, or the mail server was removed"
	} else if permanent, err := c.smtp.send(ctx, h, mail.recipient, mail.subject, mail.body); err != nil {
		if state, problem = "queued", ext.ErrorText(err); permanent || mail.attempts+1 >= maxMailAttempts {
			state = "failed"
			h.Logf("sign-in in database %q could not send mail %d: %q", login.Database, id, problem)
		}
	}
	return ext.WithSession(ctx, h, login, func(s ext.Session) error {
		_, err := s.System(`UPDATE datapunk_auth.mail SET state = $2, error = nullif($3, ''), attempts = attempts + 1, due = now() + interval '2 seconds' * 2 ^ attempts,
			link = NULL, code = NULL, subject = CASE $2 WHEN 'queued' THEN subject END, body = CASE $2 WHEN 'queued' THEN body END WHERE id = $1`, id, state, problem)
		return err
	})
}
