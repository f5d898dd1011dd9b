package pipeline

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/internal/connector"
	"datapunk/internal/pgerr"
	"datapunk/types"
	pgformat "datapunk/types/format"
	"datapunk/types/safesql"
)

// columnType is a type with its modifier.
type columnType struct {
	*types.Type
	mod int32
}

func (t columnType) is(other columnType) bool { return t.OID == other.OID && t.mod == other.mod }

func (t columnType) sql(s ext.Session) safesql.SQL {
	if rows, err := s.System("SELECT format_type($1::oid, $2::int)", t.OID, int64(t.mod)); err == nil { // qualified, by its search path
		return safesql.Unchecked(rows[0].Text(0))
	}
	return safesql.Unchecked(pgformat.TypeName(t.Type, t.mod))
}

// digits returns how many decimal digits an exact number has before and after its point.
func (t columnType) digits() (whole, fraction int, ok bool) {
	switch {
	case t.Type == types.NumericType && t.mod < 0:
		return connector.AnyScale, connector.AnyScale, true
	case t.Type == types.NumericType:
		fraction = connector.Scale(t.Type, t.mod)
		return int((t.mod-4)>>16) - fraction, fraction, true
	}
	whole = map[*types.Type]int{types.Int2: 5, types.Int4: 10, types.Int8: 19}[t.Type]
	return whole, 0, whole > 0
}

func (t columnType) isString() bool { return t.Type == types.Text || t.Type == types.Varchar }

// holds reports whether a type has all values of another, and orders them alike.
func (t columnType) holds(other columnType) bool {
	whole, fraction, exact := t.digits()
	otherWhole, otherFraction, otherExact := other.digits()
	switch {
	case t.is(other):
		return true
	case other.Kind == types.Domain:
		return t.holds(columnType{other.Base, other.BaseMod})
	case t.IsArray() && other.IsArray():
		return columnType{t.Elem, t.mod}.holds(columnType{other.Elem, other.mod})
	case exact && otherExact && t.Type != types.NumericType && other.Type == types.NumericType:
		return whole > otherWhole && otherFraction <= 0
	case exact && otherExact:
		return whole >= otherWhole && fraction >= otherFraction
	case t.OID == other.OID && (t.Category == 'D' || t.Category == 'T'):
		return connector.Scale(t.Type, t.mod) >= connector.Scale(other.Type, other.mod)
	case t.isString() && other.isString(), t.OID == other.OID && t.Name == "varbit":
		return t.mod < 0 || other.mod >= 0 && t.mod >= other.mod
	}
	return t.OID == other.OID && t.mod < 0
}

func (a *alteration) typeOf(c *desc.Column) columnType {
	snapshot, _ := a.s.Catalog() // the column is from it
	return columnType{snapshot.Type(c.Type), c.Mod}
}

// localType returns the type for a remote one. It creates a missing enum or domain. Text stands in for other types that this database
// lacks.
func (a *alteration) localType(name string, custom *connector.CustomType) (columnType, error) {
	if _, _, missing := a.s.Env().Names.ParseType(name); missing != nil && custom != nil {
		if err := a.optionally(func() error { return createType(a.s, custom) }); err != nil {
			return columnType{}, err
		}
	}
	t, mod, missing := a.s.Env().Names.ParseType(name)
	if missing != nil {
		return columnType{types.Text, -1}, nil
	}
	return columnType{t, mod}, nil
}

// createType creates an enum, or a domain without its constraints, which the source has checked.
func createType(s ext.Session, t *connector.CustomType) error {
	name := safesql.Qualified(t.Schema, t.Name)
	if t.Base == "" {
		return define(s, safesql.Format("CREATE TYPE %s AS ENUM (%s)", name, safesql.Join(safesql.Map(t.Labels, safesql.Literal), ", ")))
	}
	base, mod, err := s.Env().Names.ParseType(t.Base)
	if err != nil {
		return err
	}
	return define(s, safesql.Format("CREATE DOMAIN %s AS %s", name, columnType{base, mod}.sql(s)))
}

// changeType follows a change of a remote type. A column that had the same type gets the new one. Any other only grows, if it has
// held the remote values so far.
func (a *alteration) changeType(table types.OID, column *desc.Column, from, to columnType) error {
	local, widens := a.typeOf(column), to.holds(from)
	if from.is(to) {
		return nil
	} else if !widens && !a.copying && !from.holds(to) {
		return a.recopy("the type of column \"%s\" was changed", column.Name)
	}
	if local.Category == 'D' && local.OID == from.OID && local.mod < 0 { // its precision was left open
		from.mod, to.mod = -1, map[bool]int32{true: -1, false: to.mod}[to.Category == 'D']
	}
	_, _, exact := to.digits()
	switch mirrors := local.is(from) && (widens || a.copying && !a.shared && a.m.Scope == ""); {
	case local.is(to) || !mirrors && (local.holds(to) || !local.holds(from)):
		return nil
	case mirrors || to.holds(local):
	case exact && local.Category == 'N':
		to = columnType{types.NumericType, -1}
	case !local.is(from):
		return nil
	}
	name := safesql.Ident(column.Name)
	alter := func(using safesql.SQL) error {
		return a.exec(table, safesql.Format("ALTER %s TYPE %s %s", name, to.sql(a.s), using))
	}
	return a.rebuildingViews(table, column.Name, func() error {
		if to.holds(local) || table == a.m.source || column.Generated {
			return alter(safesql.SQL{})
		}
		err := alter(safesql.Format("USING %s::pg_catalog.text::%s", name, to.sql(a.s)))
		if err == nil || a.shared || a.m.Scope != "" || !slices.Contains([]string{"22", "23"}, string(pgerr.Of(err).Code[:2])) {
			return err
		}
		// The source had its own USING, or other rows. The copy brings the values.
		if err := a.dropNotNull(table, column.Name); err != nil {
			return err
		}
		clear := func() error { return alter(safesql.Text("USING NULL")) }
		if err = clear(); err != nil && pgerr.Is(err, pgerr.NotNullViolation) { // in the key
			return a.withoutRows(err, clear)
		}
		return err
	})
}

// addLabels gives the enum of a column the labels of the remote one. They can be used only after a commit, so it restarts the worker.
func (a *alteration) addLabels(column types.OID, remote *connector.CustomType) error {
	snapshot, err := a.s.Catalog()
	if err != nil || remote == nil || remote.Labels == nil {
		return err
	}
	enum := snapshot.Type(column).BaseType()
	if enum.IsArray() {
		enum = enum.Elem.BaseType()
	}
	rows, err := a.s.System("SELECT enumlabel::text FROM pg_enum WHERE enumtypid = $1::oid", enum.OID)
	if err != nil || enum.Kind != types.Enum {
		return err
	}
	known := func(label string) bool {
		return slices.ContainsFunc(rows, func(r ext.Row) bool { return r.Text(0) == label })
	}
	name := safesql.Qualified(snapshot.Schema(enum.Schema).Name, enum.Name)
	var statements []safesql.SQL
	for i, label := range remote.Labels {
		var place safesql.SQL
		if next := slices.IndexFunc(remote.Labels[i:], known); next == 0 {
			continue
		} else if next > 0 {
			place = safesql.Format("BEFORE %s", safesql.Literal(remote.Labels[i+next]))
		}
		statements = append(statements, safesql.Format("ALTER TYPE %s ADD VALUE IF NOT EXISTS %s %s", name, safesql.Literal(label), place))
	}
	if statements == nil {
		return nil
	}
	return &restart{func(s ext.Session) error {
		for _, statement := range statements {
			if err := define(s, statement); pgerr.Is(err, pgerr.InsufficientPrivilege) {
				return a.stopped(statement, err).WithHint("Have the type's owner run that statement, and the pipeline continues.")
			} else if err != nil {
				return a.stopped(statement, err)
			}
		}
		return nil
	}}
}
