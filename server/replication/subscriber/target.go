package subscriber

import (
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/catalog/token"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/server/replication/logicalrep"
	"datapunk/types"
	"datapunk/types/format"
)

// target maps a publisher's table to the local table that receives its changes, and generates the statements that apply them.
type target struct {
	remote *logicalrep.Relation
	name   Name

	// The remaining fields are set at the first change, and are valid for one state of the catalog.
	catalog    catalog.Snapshot
	table      *desc.Relation
	columns    []*desc.Column    // for each of remote
	key        []int             // the indexes of the key's values in a remote row
	unique     bool              // the key matches at most one row, and is never null
	unkeyed    error             // why rows cannot be identified, or nil
	deferrable []types.OID       // its deferrable keys and exclusions, and those of its partitions
	statements map[string]string // statement names by shape
}

// localColumns finds the columns of a table that have some names.
func localColumns(table *desc.Relation, name Name, names []string) (columns []*desc.Column, err error) {
	var missing []string
	for _, want := range names {
		if i := slices.IndexFunc(table.Columns, func(c desc.Column) bool { return c.Name == want && !c.Dropped && !c.Generated }); i >= 0 {
			columns = append(columns, &table.Columns[i])
		} else {
			missing = append(missing, `"`+want+`"`)
		}
	}
	if len(missing) == 0 {
		return columns, nil
	}
	word := "column"
	if len(missing) > 1 {
		word = "columns"
	}
	return nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "logical replication target relation \"%s\" is missing replicated %s: %s", name, word, strings.Join(missing, ", "))
}

// Find returns the named table if a subscription may write to it, or nil if there is no such relation.
func Find(c catalog.Snapshot, name Name) (*desc.Relation, error) {
	schema, _ := c.Find(desc.Lookup{Class: desc.ClassSchema, Name: name.Schema}).(*desc.Schema)
	if schema == nil {
		return nil, nil
	}
	r := c.RelationNamed(schema.OID, name.Table)
	if r != nil && r.Kind != desc.Table {
		return nil, pgerr.Newf(pgerr.WrongObjectType, "cannot use relation \"%s\" as logical replication target", name).
			WithDetail("This operation is supported for tables only.")
	}
	return r, nil
}

// resolve looks up the local table.
func (t *target) resolve(c catalog.Snapshot) (err error) {
	if t.table, err = Find(c, t.name); err != nil {
		return err
	} else if t.table == nil {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "logical replication target relation \"%s\" does not exist", t.name)
	}
	names := sliceutil.Map(t.remote.Columns, func(column logicalrep.Column) string { return column.Name })
	if t.columns, err = localColumns(t.table, t.name, names); err != nil {
		return err
	}
	t.catalog, t.statements = c, map[string]string{}
	t.unkeyed = t.findKey(names)
	t.deferrable = nil
	for _, r := range t.table.InheritanceTree(c) {
		for _, u := range r.Uniques {
			if u.Deferrable && (r.OID == t.table.OID || t.table.Partition != nil) {
				t.deferrable = append(t.deferrable, u.OID)
			}
		}
	}
	return nil
}

// findKey chooses the columns by which a row is found: this table's replica identity or primary key, else the publisher's.
// A deferrable key may find two rows within a transaction, so the whole row is better.
func (t *target) findKey(names []string) error {
	own, _ := system.Identity(t.catalog, t.table)
	if key := t.table.ImmediateKey(); own == nil && key != nil {
		own = key.Columns
	}
	t.key, t.unique = nil, own != nil
	for _, n := range own {
		place := slices.Index(names, t.table.Columns[n-1].Name)
		if place < 0 || !t.remote.Columns[place].Key {
			return t.keyNotSent()
		}
		t.key = append(t.key, place)
	}
	if t.unique {
		return nil
	}
	if !t.remote.Full && t.table.Partition == nil { // partitions may have keys that their table lacks
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "logical replication target relation \"%s\" has neither REPLICA IDENTITY index nor PRIMARY KEY "+
			"and published relation does not have REPLICA IDENTITY FULL", t.name)
	}
	for place, column := range t.remote.Columns {
		if column.Key {
			t.key = append(t.key, place)
		}
	}
	if t.key == nil && !t.remote.Full {
		return t.keyNotSent()
	}
	return nil
}

func (t *target) keyNotSent() error {
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "publisher did not send replica identity column expected by the logical replication target relation \"%s\"", t.name)
}

// only returns the table's name in SQL, so that it excludes inheritance children but includes partitions.
func (t *target) only() string {
	if t.table.Partition != nil {
		return t.name.sql()
	}
	return "ONLY " + t.name.sql()
}

// sought returns the row of a message that contains the key.
func sought(m *logicalrep.Message) []logicalrep.Value {
	if len(m.Old) > 0 {
		return m.Old
	}
	return m.New
}

// arguments appends the values that a message's statement takes, and its shape: messages of one shape have one statement.
func (t *target) arguments(m *logicalrep.Message, values []logicalrep.Value, shape []byte) ([]logicalrep.Value, []byte, error) {
	if len(sought(m)) != len(t.columns) || m.Kind != logicalrep.KindDelete && len(m.New) != len(t.columns) {
		return nil, nil, pgerr.Newf(pgerr.ProtocolViolation, "a row for logical replication target relation \"%s\" has another number of columns than its table", t.name)
	}
	shape = append(shape, m.Kind)
	for _, v := range m.New {
		if v.Kind == logicalrep.ValueUnchanged {
			shape = append(shape, v.Kind)
		} else {
			values, shape = append(values, v), append(shape, '$')
		}
	}
	if m.Kind == logicalrep.KindInsert {
		return values, shape, nil
	}
	for _, place := range t.key {
		values = append(values, sought(m)[place])
	}
	return values, shape, t.unkeyed
}

// statement returns the SQL for a shape, and the column of each parameter. The SQL is empty for an update that sets nothing.
func (t *target) statement(shape []byte) (sql string, params []*desc.Column) {
	param := func(c *desc.Column) string {
		params = append(params, c)
		return fmt.Sprintf("$%d", len(params))
	}
	var names, values, assignments []string
	for place, mark := range shape[1:] {
		if c := t.columns[place]; mark != logicalrep.ValueUnchanged {
			name, value := format.QuoteIdent(c.Name), param(c)
			names, values, assignments = append(names, name), append(values, value), append(assignments, name+" = "+value)
		}
	}
	switch {
	case shape[0] == logicalrep.KindDelete:
		sql = "DELETE FROM " + t.only()
	case shape[0] == logicalrep.KindUpdate && names == nil:
		return "", nil
	case shape[0] == logicalrep.KindUpdate:
		sql = "UPDATE " + t.only() + " SET " + strings.Join(assignments, ", ")
	case names == nil:
		return "INSERT INTO " + t.name.sql() + " DEFAULT VALUES", nil
	default:
		return "INSERT INTO " + t.name.sql() + " (" + strings.Join(names, ", ") + ") OVERRIDING SYSTEM VALUE VALUES (" + strings.Join(values, ", ") + ")", params
	}
	conditions, sought := []string{"true"}, map[string]string{}
	for _, place := range t.key {
		c := t.columns[place]
		name, value := format.QuoteIdent(c.Name), param(c)
		equal := t.equal(c, name, value)
		if !t.unique && !c.NotNull {
			equal = "(" + equal + " OR " + name + " IS NOT DISTINCT FROM NULL AND " + value + " IS NOT DISTINCT FROM NULL)"
		}
		conditions, sought[c.Name] = append(conditions, equal), value
	}
	conditions = append(conditions, t.rowHashConditions(sought)...)
	where := strings.Join(conditions, " AND ")
	switch { // the publisher has changed only one of several identical rows
	case t.unique:
	case t.table.Partition != nil:
		where += " AND (tableoid, ctid) = (SELECT tableoid, ctid FROM " + t.only() + " WHERE " + where + " LIMIT 1)"
	default:
		where = "ctid = (SELECT ctid FROM " + t.only() + " WHERE " + where + " LIMIT 1)"
	}
	return sql + " WHERE " + where, params
}

// rowHashPrefix begins the name of an index on hash_record_extended(ROW(…), 0). It finds the rows
// of a table without a key, whatever their nulls and sizes. datapunk import creates such indexes.
const rowHashPrefix = "datapunk_row_hash_"

// rowHashConditions returns the condition for a row hash index, given the parameters by column name.
func (t *target) rowHashConditions(sought map[string]string) []string {
	for _, oid := range t.table.Indexes {
		index := t.catalog.Relation(oid)
		if t.unique || !strings.HasPrefix(index.Name, rowHashPrefix) {
			continue
		}
		var names, values []string
		for _, n := range token.Columns(index.Index.Keys[0].Expr) {
			if c := &t.table.Columns[max(n, 1)-1]; sought[c.Name] != "" {
				names, values = append(names, format.QuoteIdent(c.Name)), append(values, sought[c.Name])
			}
		}
		return []string{fmt.Sprintf("hash_record_extended(ROW(%s), 0) = hash_record_extended(ROW(%s), 0)", strings.Join(names, ", "), strings.Join(values, ", "))}
	}
	return nil
}

// equal returns the SQL condition that a column equals a value.
func (t *target) equal(c *desc.Column, name, value string) string {
	declared := t.catalog.Type(c.Type)
	base := declared.BaseType()
	schema := format.QuoteIdent(t.catalog.Schema(base.Schema).Name)
	cast, operator := "", " = "
	switch own, _ := t.catalog.Get(desc.ClassType, base.OID).(*desc.Type); {
	case base.Category == 'G': // geometric = compares only areas
		cast = "::text"
	case base.Kind == types.Enum && base != declared: // no operator takes a domain over an enum
		cast = "::" + schema + "." + format.QuoteIdent(base.Name)
	case own != nil && own.Base != nil: // an extension has its operators in its own schema, and the session has no search path
		operator = " OPERATOR(" + schema + ".=) "
	}
	return name + cast + operator + value + cast
}
