package apply

import (
	"cmp"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"datapunk/catalog/desc"
	"datapunk/feature/connect/load"
	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/parser"
	"datapunk/types/safesql"
)

// method says how a change finds the target rows that its source row has produced.
type method int

const (
	insertOnly method = iota // it cannot
	byKey                    // both tables have the same key
	byLocator                // expressions of the source's key give the target's key, or a part of it
	byOldRow                 // the transform of the old row gives the target's key
	byVersion                // like byOldRow, but the target has a longer key, and keeps the earlier versions of a row
	byValue                  // there is no key: it finds one row that equals the old one
)

// mapping relates the rows of a source table to those of its target.
type mapping struct {
	method method
	// query gives the rows to write from the relation "batch", with the written columns.
	query   safesql.SQL
	written []string
	// sourceKey names fields, and key columns of the target.
	sourceKey, key []string
	// locator gives the located columns of key from the old rows in "batch".
	locator safesql.SQL
	located []string
	// computed means that the keys may differ from the source's, as where several sources share a target.
	computed bool
	// extendsKey means that a part of the target's key is computed from the whole key of the source.
	extendsKey bool
}

var wholeBatch = safesql.Text("(TABLE batch)")

func columnNames(r *desc.Relation, numbers []int16) []string {
	return sliceutil.Map(numbers, func(n int16) string { return r.Columns[n-1].Name })
}

// subset reports whether a list of names is not empty, and another has them all.
func subset(names, of []string) bool {
	return len(names) > 0 && !slices.ContainsFunc(names, func(name string) bool { return format.Find(of, name) < 0 })
}

func sameSet(a, b []string) bool { return len(a) == len(b) && subset(a, b) }

// uniqueKeys returns the columns of the target's unique indexes that ON CONFLICT can use.
func (t *table) uniqueKeys() (keys [][]string) {
	for _, oid := range t.Loader.Target.Indexes {
		index := t.catalog.Relation(oid).Index
		numbers := sliceutil.Map(index.Keys, func(k desc.IndexKey) int16 { return k.Column })
		if index.Unique && index.Predicate == "" && !index.HasDerivedKey() && !index.Invalid && !slices.Contains(numbers, 0) {
			keys = append(keys, columnNames(t.Loader.Target, numbers))
		}
	}
	return keys
}

func (t *table) findMapping() (m *mapping, err error) {
	m = &mapping{query: wholeBatch, locator: wholeBatch, key: load.PrimaryKey(t.Loader.Target)}
	m.sourceKey = m.key
	wholeOld, keyless := t.Source != nil && t.Source.WholeOld, t.logged && t.Source.Key == nil
	if t.Source != nil && t.Source.Key != nil {
		m.sourceKey = t.Source.Key
	}
	m.written = format.Names(t.Declared)
	if t.Loader.Transform == "" {
		keys := t.uniqueKeys()
		if i := slices.IndexFunc(keys, func(key []string) bool { return sameSet(m.sourceKey, key) }); i >= 0 && (!keyless || subset(m.key, m.written)) {
			m.method, m.key, m.located = byKey, keys[i], keys[i]
			return m, nil
		}
	} else if m.query, m.written, err = t.Loader.Source(t.Declared); err != nil {
		return nil, err
	}
	switch m.located = m.key; {
	case !subset(m.key, m.written) && (keyless || wholeOld && m.key == nil):
		m.method, m.sourceKey, m.key = byValue, nil, nil
	case !subset(m.key, m.written):
	case !keyless && m.deriveLocator(t.Loader.Transform, format.Names(t.Declared)):
		if m.method = byLocator; t.KeepsVersions && len(m.located) < len(m.key) {
			m.method, m.locator, m.located = byVersion, m.query, m.key
		}
	case wholeOld || keyless:
		m.method, m.locator, m.computed = byOldRow, m.query, t.Loader.Transform != ""
	case sameSet(m.sourceKey, m.key) && subset(m.key, format.Names(t.Declared)): // each write checks that the transform keeps the key
		m.method = byLocator
	}
	return m, nil
}

// deriveLocator takes from a transform the expressions of key columns that depend only on the source's key. A deletion may have nothing
// but that key, so the transform's conditions and joins cannot be evaluated for it.
func (m *mapping) deriveLocator(transform string, declared []string) bool {
	transform = cmp.Or(transform, "SELECT * FROM batch")
	list, err := parser.Parse(transform)
	if err != nil || len(list) != 1 {
		return false
	}
	query := list[0].Node.GetSelectStmt()
	batch := findBatch(query.GetFromClause()...)
	if batch == nil || query.WithClause != nil || batch.Alias.GetColnames() != nil {
		return false
	}
	alias := batch.Relname
	if batch.Alias != nil {
		alias = batch.Alias.Aliasname
	}
	locator := &pg.SelectStmt{FromClause: []*pg.Node{{Node: &pg.Node_RangeVar{RangeVar: batch}}},
		Op: pg.SetOperation_SETOP_NONE, LimitOption: pg.LimitOption_LIMIT_OPTION_DEFAULT}
	var located, used, copied []string
	for _, name := range m.key {
		value := outputNamed(query, name, alias, declared)
		if columns, ok := columnsOf(value, alias); ok && (columns == nil || subset(columns, m.sourceKey) && subset(columns, declared)) {
			locator.TargetList = append(locator.TargetList, pg.MakeResTargetNodeWithNameAndVal(name, value, 0))
			if located, used = append(located, name), append(used, columns...); uncast(value).GetColumnRef() != nil {
				copied = append(copied, columns...)
			}
		}
	}
	m.extendsKey = subset(m.sourceKey, used)
	if !subset(m.sourceKey, copied) && (len(located) < len(m.key) || !m.extendsKey) {
		return false
	}
	tree, err := pg.Parse("SELECT") // it has the version that Deparse asserts
	if err != nil {
		return false
	}
	tree.Stmts[0].Stmt.Node = &pg.Node_SelectStmt{SelectStmt: locator}
	text, err := pg.Deparse(tree)
	if err == nil {
		m.locator, m.located, m.computed = safesql.Format("(%s)", safesql.Unchecked(text)), located, len(copied) < len(located)
	}
	return err == nil
}

func findBatch(from ...*pg.Node) *pg.RangeVar {
	for _, item := range from {
		found := item.GetRangeVar()
		if join := item.GetJoinExpr(); join != nil {
			found = findBatch(join.Larg, join.Rarg)
		}
		if found.GetRelname() == "batch" && found.Schemaname == "" {
			return found
		}
	}
	return nil
}

func uncast(value *pg.Node) *pg.Node {
	for value.GetTypeCast() != nil {
		value = value.GetTypeCast().Arg
	}
	return value
}

// columnName returns the last name of a reference, which is empty for a star, and whether the reference may be to a relation.
func columnName(ref *pg.ColumnRef, alias string) (name string, ours bool) {
	fields := ref.GetFields()
	if len(fields) == 0 {
		return "", false
	}
	return fields[len(fields)-1].GetString_().GetSval(), len(fields) == 1 || len(fields) == 2 && fields[0].GetString_().GetSval() == alias
}

// outputNamed returns the expression of a query's output column, or nil.
func outputNamed(query *pg.SelectStmt, name, alias string, declared []string) *pg.Node {
	for _, item := range query.TargetList {
		target := item.GetResTarget()
		switch column, ours := columnName(uncast(target.Val).GetColumnRef(), alias); {
		case target.Name == name, target.Name == "" && column == name:
			return target.Val
		case ours && column == "" && slices.Contains(declared, name):
			return pg.MakeColumnRefNode([]*pg.Node{pg.MakeStrNode(name)}, 0)
		}
	}
	return nil
}

// columnsOf returns the columns of an expression, and whether it may depend on nothing but one row of a relation.
func columnsOf(value *pg.Node, alias string) (columns []string, ok bool) {
	budget := 200 // nodes, since Deparse does not guard the C stack
	if ok = value != nil; ok {
		parser.Walk(value, func(node proto.Message) bool {
			switch node := node.(type) {
			case *pg.ColumnRef:
				name, ours := columnName(node, alias)
				columns, ok = append(columns, name), ok && ours
			case *pg.SubLink, *pg.WindowDef:
				ok = false
			}
			budget--
			ok = ok && budget > 0
			return ok
		})
	}
	return columns, ok && (columns != nil || uncast(value).GetAConst() != nil)
}

// generatesKey reports whether the target's key has a generated column, which no batch has.
func (t *table) generatesKey() bool {
	return slices.ContainsFunc(t.Loader.Target.Columns, func(c desc.Column) bool { return c.Generated && slices.Contains(t.mapping.key, c.Name) })
}

func (t *table) errNoKey() error {
	e := pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "table \"%s\" needs the primary key of its source", t.Loader.Target.Name).
		WithDetail("Updates and deletions find their rows by it.")
	if t.Loader.Transform != "" {
		e.WithHint("Compute the key from the source's key alone, in the outermost SELECT of the transform, or have the source log whole old rows.")
	} else {
		e.WithHint("A unique index on those columns is enough.")
	}
	return e
}
