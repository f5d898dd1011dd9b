package bind

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/parser"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// old and new in RETURNING are looked up last, so a table, column, variable or parameter of either name keeps its meaning.

// versionScope returns a scope with the row version that an unresolved reference names, or nil. unresolved is the error of its lookup.
func (b *Binder) versionScope(s *scope, n *pg.ColumnRef, unresolved error) (*scope, error) {
	which := slices.Index(logical.VersionNames[:], n.Fields[0].GetString_().GetSval())
	missing := len(n.Fields) == 1 && pgerr.Is(unresolved, pgerr.UndefinedColumn) ||
		len(n.Fields) == 2 && pgerr.Is(unresolved, pgerr.UndefinedTable)
	if which < 0 || !missing {
		return nil, nil
	}
	q := s.q
	for q != nil && q.clause != inReturning {
		q = q.parent
	}
	if q == nil || q.versions[which] != nil && q.versions[which].name != logical.VersionNames[which] {
		return nil, nil
	}
	var err error
	if q.versions[which] == nil {
		q.versions[which], err = b.versionSource(q, which)
	}
	return &scope{parent: s, q: s.q, items: []*source{q.versions[which]}}, err
}

// aliasVersions adds the row versions that RETURNING WITH names to the scope of the RETURNING list.
func (b *Binder) aliasVersions(s *scope, aliases []parser.ReturningAlias) error {
	for _, a := range aliases {
		which := slices.Index(logical.VersionNames[:], a.Version)
		if s.q.versions[which] != nil {
			return b.Errorf(a.Location, pgerr.SyntaxError, "%s cannot be specified multiple times", strings.ToUpper(a.Version))
		}
		if slices.ContainsFunc(s.items, func(item *source) bool { return item.named && item.name == a.Name }) {
			return b.Errorf(a.Location, pgerr.DuplicateAlias, "table name \"%s\" specified more than once", a.Name)
		}
		src, err := b.versionSource(s.q, which)
		if err != nil {
			return err
		}
		src.name, s.q.out.Change.Versions[which].Alias = a.Name, a.Name
		s.q.versions[which], s.items = src, append(s.items, src)
	}
	return nil
}

// versionSource adds a row version to the change of q and returns its columns as the statement sees them.
func (b *Binder) versionSource(q *query, which int) (src *source, err error) {
	version := &logical.RowVersion{Exists: b.newColumn(q)}
	if v := q.through; v != nil {
		f, err := b.face(q, v, v.verb)
		if err != nil {
			return nil, err
		}
		version.Cols = f.table.Cols
		for i, e := range f.columns {
			f.columns[i] = nullWithout(version, e)
		}
		src = b.viewSource(q, v, f, nil)
	} else {
		rel := q.out.Change.Table.Relation
		t, err := b.tableRef(q, rel, nil)
		if err != nil {
			return nil, err
		}
		if rel.Kind == desc.ViewKind || rel.OID < desc.FirstUser {
			t.Cols = t.Cols[:rel.LiveColumnCount()]
		}
		b.mentioned(rel, t.Cols, q.need)
		version.Cols, src = t.Cols, &source{cols: t.Cols, item: t, named: true, reach: true}
	}
	src.name, src.schema, src.visible, src.exists = logical.VersionNames[which], 0, false, versionExists(version)
	q.out.Change.Versions[which] = version
	return src, nil
}

func versionExists(v *logical.RowVersion) expr.Expr {
	return &expr.Column{Typing: expr.Bool(), ID: v.Exists, Name: "exists"}
}

// nullWithout makes e null where the row version does not exist.
func nullWithout(v *logical.RowVersion, e expr.Expr) expr.Expr {
	if c, ok := e.(*expr.Column); ok && named([]expr.ColumnID{c.ID}, v.Cols) {
		return e
	}
	return &expr.Case{Typing: expr.Typing{T: e.Type(), M: e.Mod(), C: e.Collation()},
		Whens: []expr.When{{Cond: versionExists(v), Result: e}}, Else: expr.NullConst(e.Type())}
}

// ruleVersions returns the values for the columns of old and new in a statement that a rule's action replaces: the action's
// RETURNING list, computed over the same version of the action's row.
func (b *Binder) ruleVersions(replaced, action *logical.Change, list []logical.Target) (cols []logical.Col, values []expr.Expr) {
	for which, asked := range replaced.Versions {
		if asked == nil {
			continue
		}
		version := &logical.RowVersion{Cols: slices.Clone(action.Table.Cols), Exists: asked.Exists}
		var row []expr.Expr
		for i := range version.Cols {
			version.Cols[i].ID = b.newColumn(b.home.of(version.Cols[i].ID))
			row = append(row, logical.ColumnExpr(version.Cols[i]))
		}
		for i, c := range asked.Cols {
			if c.Number > 0 {
				e := over(over(list[i].Expr, action.Table.Cols, row), action.NewRow, row)
				cols, values = append(cols, c), append(values, nullWithout(version, e))
			}
		}
		action.Versions[which] = version
	}
	return cols, values
}
