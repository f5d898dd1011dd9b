package realtime

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/feature/app/api"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// publishedAs returns the table under whose name the publication has the changes of a table or partition, or nil.
func publishedAs(snapshot catalog.Snapshot, table types.OID) (as *desc.Relation) {
	if p, r := system.PublicationNamed(snapshot, publication), snapshot.Relation(table); p != nil && r != nil {
		as, _ = system.PublishedAs(snapshot, p, r)
	}
	return as
}

// view is what one subscriber may see of a published table now.
type view struct {
	snapshot     catalog.Snapshot
	table        *desc.Relation // whose privileges, policies and masks apply: see api.ServedAs
	schema, name string         // as published
	without      desc.Privilege // the operations that are not published
	secured      bool           // by row policies
	guarded      bool           // by row policies or masks, which need whole rows
	columns      []types.Field  // that are not dropped
	readable     []int          // indexes of columns
	key          []string       // the replica identity
	primary      []string       // the primary key, if it is readable
	bindings     []binding
	versions     []*version
}

// version is a row before or after a change.
type version struct {
	values       []*vector.Vector // by the view's columns; nil where unknown
	commit       kv.Timestamp
	old, deleted bool

	// evaluate sets these if the subscriber may see the row.
	record  map[string]json.RawMessage
	matches []bool // by the view's bindings
}

// newView returns nil if no binding covers the table, or the role may read nothing of it.
func newView(snapshot catalog.Snapshot, role types.OID, exposed []string, published *desc.Relation, bindings []binding) (*view, error) {
	schema, p := snapshot.Schema(published.Schema), system.PublicationNamed(snapshot, publication)
	table := api.ServedAs(snapshot, exposed, published)
	if table == nil || !slices.Contains(exposed, schema.Name) {
		return nil, nil
	}
	v := &view{snapshot: snapshot, table: table, schema: schema.Name, name: published.Name, without: p.Without,
		secured:  privilege.Secured(snapshot, role, table, false),
		bindings: slices.DeleteFunc(slices.Clone(bindings), func(b binding) bool { return !b.covers(schema.Name, published.Name) })}
	v.guarded = v.secured || privilege.Masked(snapshot, role)
	entry, _ := system.Publishes(snapshot, p, published)
	key, _ := system.Identity(snapshot, published)
	readable := api.ReadableColumns(snapshot, exposed, role, table)
	for i, c := range table.Columns {
		if c.Dropped {
			continue
		}
		number, _ := published.Column(c.Name) // a partition may have its columns in another order
		if slices.Contains(readable, int16(i+1)) && (entry == nil || len(entry.Columns) == 0 || slices.Contains(entry.Columns, int16(number))) {
			v.readable = append(v.readable, len(v.columns))
		}
		if slices.Contains(key, int16(number)) {
			v.key = append(v.key, c.Name)
		}
		v.columns = append(v.columns, types.Field{Name: c.Name, Type: snapshot.Type(c.Type), Mod: c.Mod})
	}
	if len(v.bindings) == 0 || v.readable == nil {
		return nil, nil
	}
	v.primary = v.readableKey()
	if entry != nil && entry.Where != "" {
		return nil, pgerr.Unsupported("a row filter in publication " + publication)
	}
	return v, nil
}

// addVersion maps the old or the new row of a change, as its table was defined then, to the present columns. The result is nil if the row
// is needed whole, and is not.
func (v *view) addVersion(c *ext.Change, old bool) *version {
	then, row, logged := c.Relation, c.New, []int16(nil)
	if old {
		row = c.Old
	}
	if old && c.Op == 'U' {
		logged = keyIdentity(then)
	}
	if row == nil {
		return nil
	}
	keyOnly := c.Op == 'D' && !v.secured && keyIdentity(then) != nil // no other value is sent, and no policy needs any
	now, added := v.snapshot.Relation(then.OID), &version{values: make([]*vector.Vector, len(v.columns)), commit: c.Commit, old: old, deleted: c.Op == 'D'}
	for i, c := range v.columns {
		n, _ := now.Column(c.Name)
		if n > 0 && int(n) <= len(row) && then.Columns[n-1].Type == c.Type.OID && (logged == nil || slices.Contains(logged, int16(n))) {
			added.values[i] = row[n-1]
		}
		if added.values[i] == nil && v.guarded && !keyOnly {
			return nil
		}
	}
	v.versions = append(v.versions, added)
	return added
}

// ordinal is the column that numbers the versions. It has the name of a system column, which no table can use.
const ordinal = "cmin"

// evaluate applies privileges, policies, masks and filters to the versions. before is a catalog from before their commits.
func (v *view) evaluate(s ext.Session, before catalog.Snapshot) error {
	run := func() error { return v.query(s, "versions") }
	if !v.secured {
		return run()
	}
	read, err := engine.SessionOf(s).ReadVersion(run)
	if err != nil {
		return err
	}
	return v.judgeOutdated(s, read, before)
}

// query passes the rows of a FROM clause to accept. The clause must have an item called versions.
func (v *view) query(s ext.Session, from string) error {
	q := ext.Query{Each: v.accept, Input: &ext.Input{Name: "versions", Table: v.table.OID, Scan: v.scan, Rows: len(v.versions),
		Columns: append(slices.Clip(v.columns), types.Field{Name: ordinal, Type: types.Int4, Mod: -1})}}
	targets := []string{"versions." + ordinal}
	for _, i := range v.readable {
		targets = append(targets, "coalesce(pg_catalog.to_jsonb("+ext.QuoteName(v.columns[i].Name)+"), 'null')")
	}
	for _, b := range v.bindings {
		for _, name := range b.Select {
			if v.find(name) < 0 {
				return v.errColumn(name)
			}
		}
		conjuncts := []string{"true"}
		for _, c := range b.conditions {
			sql, err := v.conditionSQL(s, c, &q)
			if err != nil {
				return err
			}
			conjuncts = append(conjuncts, sql)
		}
		targets = append(targets, strings.Join(conjuncts, " AND "))
	}
	q.SQL = "SELECT " + strings.Join(targets, ", ") + " FROM " + from
	_, err := s.Run(q)
	return err
}

// find returns the index of a readable column, or -1.
func (v *view) find(name string) int {
	for _, i := range v.readable {
		if v.columns[i].Name == name {
			return i
		}
	}
	return -1
}

func (v *view) errColumn(name string) error {
	return pgerr.Newf(pgerr.UndefinedColumn, "table %q has no readable column %.100q", v.table.Name, name)
}

// conditionSQL adds the condition's values to the arguments of q.
func (v *view) conditionSQL(s ext.Session, c condition, q *ext.Query) (string, error) {
	i := v.find(c.column)
	if i < 0 {
		return "", v.errColumn(c.column)
	}
	sql, operand := ext.QuoteName(v.columns[i].Name)+" "+c.operator.sql, v.columns[i].Type.BaseType()
	if c.operator.pattern {
		operand = types.Text
	}
	var parameters []string
	for _, text := range c.values {
		value := vector.New(operand, 1)
		if err := ext.SetValue(s.Env().Format, value, 0, text); err != nil {
			return "", err
		}
		q.Args = append(q.Args, vector.NewConst(value, 0))
		parameters = append(parameters, fmt.Sprint("$", len(q.Args)))
	}
	if parameters != nil {
		sql += " (" + strings.Join(parameters, ", ") + ")"
	}
	if c.negated {
		sql = "NOT " + sql
	}
	return sql, nil
}

func (v *view) scan() function.Rows {
	return ext.Rows(len(v.versions), func(k int, out []*vector.Vector, row int) {
		for i, value := range v.versions[k].values {
			if value == nil {
				out[i].SetNull(row)
			} else {
				out[i].Set(row, value, 0)
			}
		}
		vector.Of[int32](out[len(v.columns)])[row] = int32(k)
	})
}

// accept stores a row of the result of query.
func (v *view) accept(row ext.Row) error {
	visible, values, matches := v.versions[row.Int(0)], row[1:], row[1+len(v.readable):]
	visible.record, visible.matches = map[string]json.RawMessage{}, nil
	for k, i := range v.readable {
		if visible.values[i] != nil {
			visible.record[v.columns[i].Name] = json.RawMessage(values.Text(k))
		}
	}
	unknown := func(c condition) bool { return visible.record[c.column] == nil }
	for k, b := range v.bindings {
		if slices.ContainsFunc(b.conditions, unknown) { // a needless delete does no harm
			visible.matches = append(visible.matches, visible.deleted)
		} else {
			visible.matches = append(visible.matches, matches.Bool(k))
		}
	}
	return nil
}
