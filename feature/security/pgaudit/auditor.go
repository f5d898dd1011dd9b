package pgaudit

import (
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/ext"
	"datapunk/sql/function"
	"datapunk/sql/redact"
	"datapunk/types"
	"datapunk/types/format"
)

// session numbers the audited statements of one session.
type session struct {
	statement, substatement int64       // substatement is 0 until the client's statement has a record
	called                  []types.OID // the routines that have a record in this statement
}

func (*session) Close()     {}
func (*session) Shareable() {}

func sessionOf(s ext.Session) *session {
	return s.State(name, func() ext.SessionState { return new(session) }).(*session)
}

// Begin implements ext.Auditor.
func (c *config) Begin(s ext.AuditSession) {
	state := sessionOf(s)
	state.substatement, state.called = 0, state.called[:0]
}

// End implements ext.Auditor. A statement that changes the session's audit settings leaves a record in the chain.
func (c *config) End(s ext.AuditSession, text string, next ext.Auditor) {
	after := config{}
	if next, ok := next.(*config); ok {
		after = *next
	}
	if after.backslashes = c.backslashes; after != *c {
		c.recordSettings(s, "SESSION", text)
	}
	if next == nil { // the statement that turns auditing on again has no Begin
		c.Begin(s)
	}
}

// recordSettings appends a SETTINGS record. It may fail, so that a superuser can always repair a full chain.
func (c *config) recordSettings(s ext.AuditSession, command, text string) {
	if c.toTable || c.history {
		_ = appendRecords(s, []record{{Type: typeSettings, Command: command, Statement: redactStatement("SET", text, c.backslashes)}})
	}
}

// BeforeUtility implements ext.Auditor.
func (c *config) BeforeUtility(s ext.AuditSession, u *ext.AuditedUtility) error {
	switch u.Tag {
	case "ALTER SYSTEM", "ALTER ROLE", "ALTER DATABASE", "ALTER FUNCTION", "CREATE FUNCTION", "GRANT":
		if strings.Contains(strings.ToLower(u.Text), name) {
			c.recordSettings(s, u.Tag, redactStatement(u.Tag, u.Text, c.backslashes))
		}
	}
	if loggedFirst(u.Tag) {
		return c.utility(s, u)
	}
	return nil
}

// AfterUtility implements ext.Auditor. COPY has the records of its query.
func (c *config) AfterUtility(s ext.AuditSession, u *ext.AuditedUtility) error {
	if loggedFirst(u.Tag) || u.Tag == "COPY" {
		return nil
	}
	return c.utility(s, u)
}

// loggedFirst reports whether a command is logged before it runs, and so even if it fails.
func loggedFirst(tag string) bool {
	return tag == "DO" || tag == "CREATE EXTENSION" || tag == "ALTER EXTENSION" || strings.HasPrefix(tag, "CLOSE CURSOR")
}

func (c *config) utility(s ext.AuditSession, u *ext.AuditedUtility) error {
	var list []record
	objects := slices.DeleteFunc(slices.Clone(u.Objects), func(o ext.AuditedObject) bool {
		return o.Tag == "" && (o.Type == "type" || o.Type == "toast table" || strings.HasPrefix(o.Identity, "pg_toast."))
	})
	if len(objects) > 0 && !c.toTable { // pgAudit names objects only where the extension is installed
		if installed, err := ext.Installed(s, name); err != nil {
			return err
		} else if !installed {
			objects = nil
		}
	}
	if len(objects) == 0 {
		objects = []ext.AuditedObject{{}}
	}
	for _, o := range objects {
		if o.Tag == "" {
			o.Tag = u.Tag
		}
		if k := classOf(o.Tag, u.Level); c.classes&k != 0 {
			list = append(list, record{Type: typeSession, Class: classNames[k], Command: o.Tag, ObjectType: strings.ToUpper(o.Type), Object: o.Identity})
		}
	}
	if list == nil {
		return nil
	}
	text := redactStatement(u.Tag, u.Text, c.backslashes)
	if u.Tag == "EXECUTE" && executesSecret(s, text) {
		text = redact.Constants(text)
	}
	return c.emit(s, list, text, nil, 0)
}

// classOf returns the class of a utility statement.
func classOf(tag, level string) class {
	switch tag {
	case "CREATE ROLE", "ALTER ROLE", "DROP ROLE", "GRANT", "REVOKE", "GRANT ROLE", "REVOKE ROLE", "ALTER DEFAULT PRIVILEGES":
		return classRole
	case "DO":
		return classFunction
	case "SET", "RESET":
		return classMiscSet
	}
	switch {
	case level == "ddl":
		return classDDL
	case level == "mod":
		return classWrite
	case tag == "PREPARE" || tag == "DECLARE CURSOR":
		return classRead
	}
	return classMisc
}

// Call implements ext.Auditor. A routine has one record in each client's statement, however often it is called.
func (c *config) Call(s ext.AuditSession, snapshot catalog.Snapshot, f *function.Func, text string) error {
	if c.classes&classFunction == 0 || f.OID == 0 || f.Schema == types.PgCatalog || f.Return == types.Trigger || f.Return == types.EventTrigger {
		return nil
	}
	state := sessionOf(s)
	if slices.Contains(state.called, f.OID) {
		return nil
	}
	r := record{Type: typeSession, Class: "FUNCTION", Command: "EXECUTE", ObjectType: "FUNCTION", Object: qualified(snapshot, f.Schema, f.Name)}
	err := c.emit(s, []record{r}, redactStatement("", text, c.backslashes), nil, 0)
	if err == nil {
		state.called = append(state.called, f.OID)
	}
	return err
}

func qualified(snapshot catalog.Snapshot, schema types.OID, object string) string {
	if s := snapshot.Schema(schema); s != nil {
		return format.QuoteIdent(s.Name) + "." + format.QuoteIdent(object)
	}
	return format.QuoteIdent(object)
}
