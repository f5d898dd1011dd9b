package auth

import (
	"encoding/json"
	"net/url"
	"sync/atomic"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

var views = []ext.View{
	{OID: 15683, Name: "auth_options", Rows: optionRows, Comment: "The options, providers, hooks, mail server and templates of sign-in, without secrets.",
		Columns: []ext.Column{
			{Name: "name", Type: types.Text, Comment: "The option."},
			{Name: "value", Type: types.JSONB, Comment: "Its value; intervals are in seconds."}}},
	{OID: 15687, Name: "auth_mail", Rows: mailRows, Comment: "The latest mails of sign-in, for superusers only.",
		Columns: []ext.Column{
			{Name: "id", Type: types.Int8, Comment: "Grows with time."},
			{Name: "created", Type: types.Timestamptz, Comment: "When it was asked for."},
			{Name: "recipient", Type: types.Text, Comment: "The address."},
			{Name: "template", Type: types.Text, Comment: "The kind of mail."},
			{Name: "state", Type: types.Text, Comment: "inbox if there is no mail server; otherwise queued, sent or failed."},
			{Name: "error", Type: types.Text, Comment: "Why the last attempt failed."},
			{Name: "link", Type: types.Text, Comment: "The link. This column and the following are null outside the inbox."},
			{Name: "code", Type: types.Text, Comment: "The code that can replace the link."},
			{Name: "subject", Type: types.Text, Comment: "The subject."},
			{Name: "body", Type: types.Text, Comment: "The text, as HTML."}}},
}

func optionRows(s ext.Session, _ func(string) bool) ([]ext.Row, error) {
	text, _ := json.Marshal(defaults) // cannot fail for strings and numbers
	return ext.SystemIfInstalled(s, extension, `SELECT name, value - 'installation' FROM datapunk_auth.options WHERE jsonb_typeof(value) = 'object'
		UNION ALL SELECT key, coalesce(o.value, d.value) FROM jsonb_each($1::jsonb) d LEFT JOIN datapunk_auth.options o ON name = key ORDER BY 1`, string(text))
}

func mailRows(s ext.Session, _ func(string) bool) ([]ext.Row, error) {
	if !s.Superuser() { // pg_read_all_data would be enough for the view
		return nil, pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to read the mail of sign-in")
	}
	return ext.SystemIfInstalled(s, extension, `SELECT id, created, recipient, template, state, error, content.*
		FROM datapunk_auth.mail LEFT JOIN LATERAL (SELECT link, code, subject, body) content ON state = 'inbox' ORDER BY id`)
}

// counters belong to one database.
type counters struct{ signIns, wrongGuesses, reusedTokens atomic.Int64 }

var metrics = []ext.MetricSet{{Name: "datapunk_auth", PerDatabase: true, Rows: metricRows, Metrics: []ext.Metric{
	ext.Counter.Named("sign_ins_total", "Sessions that users have begun."),
	ext.Counter.Named("wrong_guesses_total", "Wrong passwords and codes."),
	ext.Counter.Named("reused_tokens_total", "Sessions that were ended because a refresh token was used twice."),
	ext.Gauge.Named("queued_mails", "Mails that wait for the mail server.")}}}

func metricRows(s ext.Session) ([]ext.Row, error) {
	rows, err := ext.SystemIfInstalled(s, extension, "SELECT count(*) FROM datapunk_auth.mail WHERE state = 'queued'")
	if len(rows) == 0 {
		return nil, err
	}
	c := nodeOf(s.Host()).countersOf(s.Database().OID)
	return []ext.Row{{c.signIns.Load(), c.wrongGuesses.Load(), c.reusedTokens.Load(), rows[0][0]}}, nil
}

func health(s ext.Session) ([]ext.Problem, error) {
	rows, err := ext.SystemIfInstalled(s, extension, `SELECT error FROM datapunk_auth.mail
		WHERE (state = 'sent' OR error IS NOT NULL) AND created > now() - interval '1 day' ORDER BY id DESC LIMIT 1`)
	if installed, _ := ext.Installed(s, extension); !installed || err != nil {
		return nil, err
	}
	c, err := loadConfig(s)
	if err != nil {
		return nil, err
	}
	problem := ext.Problem{Kind: "service", Name: "sign-in", Owner: desc.Superuser, Hint: "Call datapunk.configure_smtp."}
	switch site, _ := url.Parse(c.SiteURL); {
	case c.sendsMail() && len(rows) > 0 && rows[0][0] != nil:
		problem.State, problem.Detail, problem.Hint = "could not send its latest mail", rows[0].Text(0), "See datapunk.auth_mail."
	case c.sendsMail() || c.hook(sendEmail) != nil || !c.EmailSignIn || isBranch(s) || site == nil || c.smtp == nil && (site.Hostname() == "localhost" || site.Hostname() == "127.0.0.1"):
		return nil, nil
	default:
		problem.State, problem.Detail = "has no mail server", "Users get no mail: it stays in datapunk.auth_mail."
	}
	return []ext.Problem{problem}, nil
}

// isBranch reports whether the database runs no jobs.
func isBranch(s ext.Session) bool {
	c, err := s.Catalog()
	if err != nil {
		return false
	}
	db, _ := c.Get(desc.ClassDatabase, c.Database()).(*desc.Database)
	return db != nil && db.Root != 0
}
