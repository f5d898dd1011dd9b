package compliance

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/privilege"
	"datapunk/executor/ddl"
	"datapunk/ext"
	"datapunk/feature/internal/extsql"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// The triggers of a table with held rows.
const (
	rowTrigger      = ddl.HoldTrigger
	truncateTrigger = rowTrigger + "_truncate"
)

// digest identifies the values of some columns in a way that no setting changes, and that survives a dump.
func digest(s ext.Session, columns string, values []*vector.Vector, i int) ([]byte, error) {
	h := sha256.New()
	fmt.Fprint(h, columns)
	for _, v := range values {
		var data []byte
		var err error
		switch t := v.Type.BaseType(); {
		case v.Null(i):
			fmt.Fprint(h, "-")
			continue
		case t.Category == 'S' || t.Category == 'E' || t.Category == 'U' && t.OID >= desc.FirstUser: // the binary form of text has the client's encoding
			data = format.AppendText(nil, s.Env().Format, v, v.Index(i))
		case t.Category == 'A' || t.Category == 'C': // their binary forms have OIDs
			err = pgerr.Unsupported("a legal hold by a key of type %s", t.Name)
		default:
			data, err = format.AppendBinary(nil, s.Env().Format, v, v.Index(i))
		}
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(h, "%d:%s", len(data), data)
	}
	return h.Sum(nil), nil
}

// heldColumns returns the lists of columns by which rows of a table are held.
func heldColumns(s ext.Session, root types.OID) ([][]string, error) {
	if !readCommitted(s) {
		if rows, err := s.System("SELECT version FROM datapunk_compliance.hold_version FOR SHARE"); err != nil {
			return nil, err
		} else if rows == nil {
			return nil, pgerr.New(pgerr.TRSerializationFailure, "could not serialize access due to a concurrent legal hold")
		}
	}
	rows, err := s.System("SELECT columns FROM datapunk_compliance.held_columns WHERE relation = $1::oid::regclass", root)
	lists := make([][]string, len(rows))
	for i, r := range rows {
		if err := json.Unmarshal([]byte(r.Text(0)), &lists[i]); err != nil {
			return nil, err
		}
	}
	return lists, err
}

func heldDigest(s ext.Session, root types.OID, d []byte) (bool, error) {
	rows, err := s.System("SELECT hold FROM datapunk_compliance.held_keys WHERE relation = $1::oid::regclass AND digest = $2 LIMIT 1", root, d)
	return rows != nil, err
}

// held reports whether a row is held, given the result of heldColumns.
func held(s ext.Session, c catalog.Snapshot, root types.OID, lists [][]string, r namedRow) (bool, error) {
	for _, columns := range lists {
		values := r.project(columns)
		if values == nil {
			return true, nil
		}
		d, err := digest(s, textutil.JSON(columns), values, r.i)
		if err != nil {
			return false, err
		} else if found, err := heldDigest(s, root, d); found || err != nil {
			return found, err
		}
	}
	graphs, err := heldGraphs(s, c)
	if err != nil {
		return false, err
	}
	for _, g := range graphs {
		if t := g.find(root); t != nil {
			if found, err := g.leadsToHeld(s, t, r); found || err != nil {
				return found, err
			}
		}
	}
	return false, nil
}

// decidingColumns returns the columns that held needs of a table's rows, and nil if it has no held row.
func decidingColumns(s ext.Session, c catalog.Snapshot, root types.OID) ([]string, error) {
	lists, err := heldColumns(s, root)
	if len(lists) == 0 {
		return nil, err
	}
	graphs, err := heldGraphs(s, c)
	if err != nil {
		return nil, err
	}
	for _, g := range graphs {
		if t := g.find(root); t != nil {
			lists = append(lists, t.linkColumns())
		}
	}
	return append([]string{}, slices.Concat(lists...)...), nil
}

// isHeld lets retention skip held rows. Its arguments are the table, the list of columns, and their values.
func isHeld(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	s, err := ext.SessionOf(c.Env)
	if err != nil {
		return err
	}
	first := ext.RowOf(c.Env.Format, args[:2], i)
	r, snapshot, err := ext.Relation(s, fmt.Sprint(first.Int(0)))
	if err != nil {
		return err
	}
	if err := privilege.Relation(r).Owned(snapshot, s.User().OID); err != nil {
		return err
	}
	row := namedRow{values: args[2:], i: i}
	if json.Unmarshal([]byte(first.Text(1)), &row.columns) != nil || len(row.columns) != len(row.values) {
		return pgerr.New(pgerr.InvalidParameterValue, "is_held needs a name for each value")
	}
	lists, err := heldColumns(s, r.OID)
	if err != nil {
		return err
	}
	found, err := held(s, snapshot, r.OID, lists, row)
	if err != nil {
		return err
	}
	return ext.SetValue(c.Env.Format, out, i, found)
}

// errHeld does not name the hold, which may be confidential.
func errHeld(command, table string) error {
	return pgerr.Newf(pgerr.ObjectInUse, "%s on table \"%s\" is blocked by a legal hold", command, table).WithHint("See datapunk.legal_holds.")
}

func enforceHold(env *function.Env, f *function.Firing) ([]*vector.Vector, error) {
	s, err := ext.SessionOf(env)
	if err != nil {
		return nil, err
	}
	c, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	root := partition.Root(c, c.Relation(f.Relation)).OID
	lists, err := heldColumns(s, root)
	found := len(lists) > 0
	if found && f.Old != nil {
		found, err = held(s, c, root, lists, namedRow{f.Columns, f.Old, 0})
	}
	if found {
		return nil, errHeld(f.Event, f.Table)
	}
	if f.New != nil {
		return f.New, err
	}
	return f.Old, err
}

func findTrigger(c catalog.Snapshot, r *desc.Relation, name string) *desc.TriggerDef {
	for _, oid := range r.Triggers {
		if t := c.Get(desc.ClassTrigger, oid).(*desc.TriggerDef); t.Name == name {
			return t
		}
	}
	return nil
}

// enforces reports whether a table has one of the two triggers as setTriggers makes it.
func enforces(c catalog.Snapshot, r *desc.Relation, name string) bool {
	t, events := findTrigger(c, r, name), desc.ForRow|desc.OnUpdate|desc.OnDelete
	if name == truncateTrigger {
		events = desc.OnTruncate
	}
	if t == nil || t.Type != desc.Before|events || t.Enabled != 'A' || t.When != "" || len(t.Columns) > 0 {
		return false
	}
	f, _ := c.Get(desc.ClassProc, t.Function).(*desc.Function)
	return f != nil && c.Schema(f.Schema).Name == extension
}

// setTriggers creates or drops the triggers of a table. Partitions inherit the one for rows, but need their own for TRUNCATE.
func setTriggers(s ext.Session, root types.OID, wanted bool) error {
	c, err := s.Catalog()
	if err != nil || c.Relation(root) == nil {
		return err
	}
	var statements []string
	set := func(r *desc.Relation, name, events, level string) {
		switch table := ext.QualifiedName(c, r); {
		case !wanted && findTrigger(c, r, name) != nil:
			statements = append(statements, "DROP TRIGGER "+name+" ON "+table)
		case wanted && !enforces(c, r, name):
			if r.OID == root || name == truncateTrigger {
				statements = append(statements, fmt.Sprintf("CREATE OR REPLACE TRIGGER %s BEFORE %s ON %s FOR EACH %s EXECUTE FUNCTION datapunk_compliance.enforce_hold()",
					name, events, table, level))
			}
			statements = append(statements, "ALTER TABLE "+table+" ENABLE ALWAYS TRIGGER "+name)
		}
	}
	for _, r := range withPartitions(c, c.Relation(root)) {
		if wanted || r.OID == root {
			set(r, rowTrigger, "UPDATE OR DELETE", "ROW")
		}
		set(r, truncateTrigger, "TRUNCATE", "STATEMENT")
	}
	return extsql.RunAsSuperuser(s, statements...)
}

// onlyCompressed reports whether a table was rewritten once, with its rows unchanged, and was or is compressed.
func onlyCompressed(before, after *desc.Relation) bool {
	return (before.Compressed() || after.Compressed()) && after.Before != nil && after.Before.Storage == before.Storage
}

// guardHeldTable refuses DDL that would lose held rows or their protection.
func guardHeldTable(s ext.Session, c *ext.DDLCommand, before *desc.Relation) error {
	if !enforces(c.Before, before, rowTrigger) {
		return nil
	}
	if c.After.Find(desc.Lookup{Class: desc.ClassExtension, Name: extension}) == nil {
		return errHeld(c.Tag, before.Name)
	}
	root, after := partition.Root(c.Before, before).OID, c.After.Relation(before.OID)
	if lists, err := heldColumns(s, root); len(lists) == 0 {
		return err
	}
	switch {
	case after == nil, c.Tag == "RESET BRANCH",
		c.Tag == "ALTER TABLE" && after.Storage != before.Storage && !onlyCompressed(before, after),
		after.Persistence != before.Persistence,
		!slices.Equal(after.Parents, before.Parents), after.Leaving != 0,
		!keepsColumns(before, after),
		slices.ContainsFunc(after.Columns[len(before.Columns):], derived.IsMigrationColumn), // it could neither be completed nor rolled back
		!enforces(c.After, after, rowTrigger),
		enforces(c.Before, before, truncateTrigger) && !enforces(c.After, after, truncateTrigger):
		return errHeld(c.Tag, before.Name)
	case len(after.Children) > len(before.Children):
		return setTriggers(s, root, true)
	}
	return nil
}
