package history

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/ext"
	"datapunk/feature/internal/schemadiff"
	"datapunk/kv"
	"datapunk/sql/redact"
	"datapunk/types"
)

// Limits of an entry. Beyond them a statement is cut off, and definitions are left out.
const (
	maxText    = 64 << 10
	maxObjects = 1000
)

// entry is the stored form of a row of ddl_history.
type entry struct {
	Time        time.Time `json:"time"`
	XID         uint64    `json:"xid"`
	Role        types.OID `json:"role"`
	RoleName    string    `json:"rolename"`
	SessionUser string    `json:"sessionuser"`
	Application string    `json:"application,omitempty"`
	Tag         string    `json:"tag"`
	Statement   string    `json:"statement"`
	Object      string    `json:"object,omitempty"`
	Owner       types.OID `json:"owner,omitempty"`
	Before      string    `json:"before,omitempty"`
	After       string    `json:"after,omitempty"`
	Undo        string    `json:"undo,omitempty"`
}

var historyView = ext.View{OID: 15840, Name: "ddl_history", Grantee: ext.Public, Rows: historyRows,
	Comment: "The latest statements that changed this database's schema. A role sees its own and those on its objects; pg_read_all_stats sees all.",
	Columns: []ext.Column{
		{Name: "id", Type: types.Int8, Comment: "Grows in the order of execution, with gaps."},
		{Name: "executed_at", Type: types.Timestamptz, Comment: "When the statement ended."},
		{Name: "xid", Type: types.Int8, Comment: "The transaction."},
		{Name: "role_name", Type: types.Text, Comment: "The current role."},
		{Name: "session_role_name", Type: types.Text, Comment: "The session user."},
		{Name: "application_name", Type: types.Text, Comment: "The session's application_name."},
		{Name: "command", Type: types.Text, Comment: "The command tag."},
		{Name: "object", Type: types.Text, Comment: "The kind and name of the main object."},
		{Name: "statement", Type: types.Text, Comment: "The text. Where it may have a secret, all constants are replaced by question marks."},
		{Name: "definition_before", Type: types.Text, Comment: "The changed objects before the statement."},
		{Name: "definition_after", Type: types.Text, Comment: "The changed objects after the statement."},
		{Name: "undo", Type: types.Text, Comment: "Statements that restore the definitions, but not lost data."},
	}}

func historySize(s ext.Session) uint64 {
	size, _ := strconv.ParseUint(s.Host().Setting(sizeSetting), 10, 64) // the setting is an integer
	return size
}

// record adds a statement to the history, in its transaction.
func record(s ext.Session, c *ext.DDLCommand, scope []desc.ID) error {
	size := historySize(s)
	if size == 0 || c.Tag == "TRUNCATE TABLE" {
		return nil
	}
	st, err := stateOf(s)
	if err != nil {
		return err
	}
	e := entry{Time: s.Host().Now(), XID: uint64(s.Store().XID()), Role: s.User().OID, RoleName: s.User().Name,
		SessionUser: s.Env().Names.SessionUser(), Application: s.Setting("application_name"), Tag: c.Tag, Statement: statementText(s, c)}
	// A definition that cannot be printed, such as a view of a missing file, must not fail the statement.
	if len(scope) <= maxObjects {
		if change, err := schemadiff.Describe(s, c, scope, &st.parts); err == nil {
			e.Object, e.Owner = change.Object, change.Owner
			e.Before, e.After, e.Undo = ifShort(change.Before), ifShort(change.After), ifShort(change.Undo)
		} else if s.Context().Err() != nil {
			return err
		}
	}
	value, err := json.Marshal(e)
	if err != nil {
		return err
	}
	return st.appendEntry(s, value, size)
}

func ifShort(text string) string {
	if len(text) > maxText {
		return ""
	}
	return text
}

// secretTags are parts of the tags of statements whose constants may be passwords, or data that no catalog shows.
var secretTags = []string{"ROLE", "USER MAPPING", "SERVER", "FOREIGN", "SUBSCRIPTION", "DATABASE", "TABLESPACE", "TABLE AS", "SELECT"}

func statementText(s ext.Session, c *ext.DDLCommand) string {
	text := c.Text
	if slices.ContainsFunc(secretTags, func(part string) bool { return strings.Contains(c.Tag, part) }) || schemadiff.MayBeSecret(text) || redact.Sensitive(text) ||
		c.Tag == "ALTER TABLE" && strings.Contains(strings.ToUpper(text), "OPTIONS") || c.Tag == "SECURITY LABEL" && strings.Contains(text, "provision") {
		text = redact.ConstantsWith(text, s.Setting("standard_conforming_strings") == "off")
	}
	return strings.ToValidUTF8(text[:min(len(text), maxText)], "")
}

func historyRows(s ext.Session, wanted func(string) bool) (rows []ext.Row, err error) {
	c, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	view, err := s.Store().View(s.Context())
	if err != nil {
		return nil, err
	}
	defer view.Close()
	role, size := s.User().OID, historySize(s)
	seesAll := privilege.Inherits(c, role, system.ReadAllStats)
	text := func(column, value string) any {
		if !wanted(column) {
			return nil
		}
		return ext.NullIf(value, "")
	}
	var newest uint64
	var corrupt error
	err = each(s.Context(), view.Scan(tagSpan(s.Database().OID, entryTag), kv.ScanOptions{Reverse: true}), 64, func(key, value []byte) bool {
		number, e := entryNumber(key), entry{}
		if newest = max(newest, number); size > 0 && newest-number >= size { // not trimmed yet
			return false
		}
		if json.Unmarshal(value, &e) != nil {
			corrupt = fmt.Errorf("%w: entry %d of the DDL history", kv.ErrCorrupt, number)
			return false
		}
		if seesAll || privilege.Inherits(c, role, e.Role) || e.Owner != 0 && privilege.Inherits(c, role, e.Owner) {
			rows = append(rows, ext.Row{number, e.Time, e.XID, e.RoleName, e.SessionUser, e.Application, e.Tag, text("object", e.Object),
				text("statement", e.Statement), text("definition_before", e.Before), text("definition_after", e.After), text("undo", e.Undo)})
		}
		return true
	})
	slices.Reverse(rows)
	return rows, cmp.Or(err, corrupt)
}
