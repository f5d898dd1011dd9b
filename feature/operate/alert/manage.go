package alert

import (
	"cmp"
	"encoding/json"
	"regexp"
	"time"

	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/parser"
)

// alertKey identifies an alert on a node.
type alertKey struct {
	installation string
	id           int64
}

// alert is a row of datapunk_alert.alerts.
type alert struct {
	alertKey
	name, query, searchPath, notify, summary string
	owner                                    ext.Name // without a name if the role was dropped
	forTime, schedule, timeout               time.Duration
	labels                                   map[string]string
	paused, dropped, restored                bool
	refusal                                  string // of ext.CheckOwner
	status                                   status // set by loadStatus
}

// stopped returns why the alert must not run, or "".
func (a *alert) stopped() string {
	switch {
	case a.owner.Name == "":
		return "its owner was dropped"
	case a.restored:
		return "it is part of a copy of its database; datapunk.resume_alert starts it"
	case a.paused || a.dropped:
		return "the alert is paused"
	}
	return ""
}

// mayNotify reports whether the alert may send anything, even if it is paused or dropped.
func (a *alert) mayNotify() bool { return a.owner.Name != "" && a.refusal == "" && !a.restored }

// list returns the alerts that meet a constant condition.
func list(s ext.Session, condition string, args ...any) (found []*alert, err error) {
	if installed, err := ext.Installed(s, extension); !installed {
		return nil, err
	}
	here, err := ext.Installation(s, extension)
	if err != nil {
		return nil, err
	}
	rows, err := s.System(`SELECT installation, id, name, query, search_path, notify, summary, owner::oid, for_time, schedule, timeout,
		paused, labels, dropped FROM datapunk_alert.alerts WHERE `+condition, args...)
	for _, r := range rows {
		a := new(alert)
		var labels string
		if err := r.Scan(&a.installation, &a.id, &a.name, &a.query, &a.searchPath, &a.notify, &a.summary, &a.owner.OID,
			&a.forTime, &a.schedule, &a.timeout, &a.paused, &labels, &a.dropped); err != nil {
			return nil, err
		}
		a.restored = a.installation != here
		if name, exists := s.Env().Names.RoleName(a.owner.OID); exists {
			a.owner.Name = name
		}
		if err := ext.CheckOwner(s.Host(), s.Database().Name, a.owner.OID); err != nil {
			a.refusal = ext.ErrorText(err)
		}
		found, err = append(found, a), cmp.Or(err, json.Unmarshal([]byte(labels), &a.labels))
	}
	return found, err
}

func (a *alert) loadStatus(s ext.Session) error {
	rows, err := s.System("SELECT status FROM datapunk_alert.alerts WHERE id = $1", a.id)
	if rows == nil {
		return err
	}
	return json.Unmarshal([]byte(rows[0].Text(0)), &a.status)
}

func invalid(message string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.InvalidParameterValue, message, args...)
}

func durationOr(value any, fallback time.Duration) time.Duration {
	if d, given := value.(time.Duration); given {
		return d
	}
	return fallback
}

func create(s ext.Session, args ext.Row) (any, error) {
	a := &alert{name: args.Text(0), query: args.Text(1), forTime: durationOr(args[2], 0), notify: cmp.Or(args.Text(3), defaultChannel),
		schedule: durationOr(args[4], 5*time.Second), timeout: durationOr(args[5], 30*time.Second), summary: args.Text(7)}
	labels := cmp.Or(args.Text(6), "{}")
	if err := cmp.Or(a.parseLabels(labels), a.parseQuery(), a.check(s), checkRecipient(s, a.notify)); err != nil {
		return nil, err
	}
	if _, err := s.Run(ext.Query{SQL: sampleQuery(a.query, 0), UserSQL: true}); err != nil { // checks names and privileges
		return nil, err
	}
	if err := s.Install(extension); err != nil {
		return nil, err
	}
	here, err := ext.Installation(s, extension)
	if err != nil {
		return nil, err
	}
	s.OnCommit(s.Host().Jobs().Reload)
	inserted, err := s.System(`INSERT INTO datapunk_alert.alerts
			(name, owner, query, search_path, for_time, schedule, timeout, notify, labels, summary, installation)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9::jsonb, $10, $11) ON CONFLICT (name) WHERE NOT dropped DO NOTHING RETURNING id`,
		a.name, s.User().OID, a.query, s.Setting("search_path"), a.forTime, a.schedule, a.timeout, a.notify, labels, a.summary, here)
	if inserted == nil && err == nil {
		err = pgerr.Newf(pgerr.DuplicateObject, "alert \"%s\" already exists", a.name)
	}
	return nil, err
}

func (a *alert) parseLabels(text string) error {
	if json.Unmarshal([]byte(text), &a.labels) != nil || a.labels == nil {
		return invalid("labels must be a JSON object of strings")
	}
	valid := regexp.MustCompile(`^[a-zA-Z][a-zA-Z0-9_]*$`)
	for name := range a.labels {
		if !valid.MatchString(name) || name == "alertname" {
			return invalid("invalid label name \"%s\"", name).WithHint("Use letters, digits and underscores. alertname is reserved.")
		}
	}
	return nil
}

// parseQuery checks that the query is one, and removes its semicolon.
func (a *alert) parseQuery() error {
	statements, err := parser.Parse(a.query)
	if err != nil {
		return pgerr.Newf(pgerr.Of(err).Code, "invalid query: %s", pgerr.Of(err).Message)
	}
	if len(statements) != 1 || statements[0].Node.GetSelectStmt() == nil {
		return invalid("the query of an alert must be one SELECT statement")
	}
	a.query = statements[0].Text
	return nil
}

func (a *alert) check(s ext.Session) error {
	const maxName, maxDescription, shortest = 200, 3000, 10 * time.Millisecond // a notification has to fit in a NOTIFY payload
	description, _ := json.Marshal([]any{a.name, a.summary, a.labels})
	switch snapshot, err := s.Catalog(); {
	case err != nil:
		return err
	case a.name == "" || len(a.name) > maxName:
		return invalid("the name of an alert must have 1 to %d bytes", maxName)
	case len(description) > maxDescription:
		return invalid("the name, summary and labels of an alert must not exceed %d bytes of JSON", maxDescription)
	case a.forTime < 0:
		return invalid("for_time must not be negative")
	case min(a.schedule, a.timeout) < shortest:
		return invalid("schedule and timeout must be at least %v", shortest)
	case snapshot.Role(s.User().OID) == nil || !snapshot.Role(s.User().OID).Login:
		return pgerr.New(pgerr.InsufficientPrivilege, "the owner of an alert must be able to log in")
	}
	return nil
}

// modify runs a statement on the alert of a name, whose ID is $1, if the current role has the privileges of its owner.
func modify(s ext.Session, name, sql string, args ...any) (any, error) {
	found, err := list(s, "name = $1 AND NOT dropped", name)
	if found == nil {
		return nil, cmp.Or[error](err, pgerr.Newf(pgerr.UndefinedObject, "alert \"%s\" does not exist", name))
	}
	if snapshot, err := s.Catalog(); err != nil || !privilege.Inherits(snapshot, s.User().OID, found[0].owner.OID) {
		return nil, cmp.Or[error](err, pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of alert %s", name))
	}
	host := s.Host()
	s.OnCommit(func() {
		host.Jobs().Reload()
		wake(host, found[0].alertKey)
	})
	return s.System(sql, append([]any{found[0].id}, args...)...)
}

func drop(s ext.Session, args ext.Row) (any, error) {
	return modify(s, args.Text(0), "UPDATE datapunk_alert.alerts SET dropped = true WHERE id = $1")
}

func pause(s ext.Session, args ext.Row) (any, error) {
	return modify(s, args.Text(0), "UPDATE datapunk_alert.alerts SET paused = true WHERE id = $1")
}

// resume starts an alert. In a copy of its database it discards the original's status.
func resume(s ext.Session, args ext.Row) (any, error) {
	here, err := ext.Installation(s, extension)
	if err != nil {
		return nil, err
	}
	return modify(s, args.Text(0), `UPDATE datapunk_alert.alerts
		SET paused = false, installation = $2, status = CASE installation WHEN $2 THEN status ELSE '{}' END WHERE id = $1`, here)
}
