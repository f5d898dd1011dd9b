package ddl

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types/keycodec"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// statisticsKinds are the kinds of extended statistics.
var statisticsKinds = map[string]byte{"ndistinct": 'd', "dependencies": 'f', "mcv": 'm'}

// createStatistics binds CREATE STATISTICS.
func (b *Binder) createStatistics(n *pg.CreateStatsStmt) (logical.Utility, error) {
	c := &logical.CreateStatistics{IfNotExists: n.IfNotExists}
	if len(n.Relations) != 1 {
		return nil, pgerr.New(pgerr.FeatureNotSupported, "only a single relation is allowed in CREATE STATISTICS")
	}
	if n.Relations[0].GetRangeVar() == nil {
		return nil, pgerr.New(pgerr.FeatureNotSupported, "CREATE STATISTICS only supports relation names in the FROM clause")
	}
	rel, err := b.Named(n.Relations[0].GetRangeVar())
	if err != nil {
		return withoutPosition(nil, err)
	}
	scope := b.TableScope(rel.Schema, rel.Name, rel.Columns)
	exprs := make([]expr.Expr, len(n.Exprs))
	for i, e := range n.Exprs {
		if e := e.GetStatsElem().Expr; e != nil {
			if exprs[i], err = scope.Expr(bind.InStatistics, e); err != nil {
				return nil, err
			}
			if expr.HasSubquery(exprs[i]) {
				return nil, b.Errorf(bind.Location(e), pgerr.FeatureNotSupported, "cannot use subquery in statistics expression")
			}
		}
	}
	if !rel.HasRows() && rel.Kind != desc.ForeignTable {
		return nil, pgerr.Newf(pgerr.WrongObjectType, "cannot define statistics for relation \"%s\"", rel.Name).
			WithDetail("This operation is not supported for %s.", bind.RelKindPlurals[rel.Kind])
	}
	o := &c.Object
	o.Relation, o.Schema = rel.OID, rel.Schema
	if parts := bind.Names(n.Defnames); len(parts) > 0 {
		o.Name = parts[len(parts)-1]
		if o.Schema, err = b.creationSchema(rangeVar(parts), false); err != nil {
			return nil, err
		}
	}
	const most = 8
	if len(n.Exprs) > most {
		return nil, pgerr.Newf(pgerr.TooManyColumns, "cannot have more than %d columns in statistics", most)
	}
	for i, e := range n.Exprs {
		if err := b.addStatisticsKey(o, rel, scope, e.GetStatsElem().Name, exprs[i], len(n.Exprs) > 1); err != nil {
			return nil, err
		}
	}
	alone := len(o.Columns) == 0 && len(o.Exprs) == 1
	if alone && len(n.StatTypes) > 0 {
		return nil, pgerr.New(pgerr.FeatureNotSupported, "when building statistics on a single expression, statistics kinds may not be specified")
	}
	for _, k := range bind.Names(n.StatTypes) {
		letter, ok := statisticsKinds[k]
		if !ok {
			return nil, pgerr.Newf(pgerr.SyntaxError, "unrecognized statistics kind \"%s\"", k)
		}
		if !strings.Contains(o.Kinds, string(letter)) {
			o.Kinds += string(letter)
		}
	}
	all := ""
	for _, letter := range "dfm" { // in this order, and all if none is named
		if o.Kinds == "" || strings.ContainsRune(o.Kinds, letter) {
			all += string(letter)
		}
	}
	o.Kinds = all
	switch {
	case alone:
		o.Kinds = "e"
	case len(o.Columns)+len(o.Exprs) < 2:
		return nil, pgerr.New(pgerr.InvalidObjectDefinition, "extended statistics require at least 2 columns")
	case len(o.Exprs) > 0:
		o.Kinds += "e"
	}
	slices.Sort(o.Columns)
	if len(slices.Compact(slices.Clone(o.Columns))) < len(o.Columns) {
		return nil, pgerr.New(pgerr.DuplicateColumn, "duplicate column name in statistics definition")
	}
	for i, e := range o.Exprs {
		if slices.Contains(o.Exprs[:i], e) {
			return nil, pgerr.New(pgerr.DuplicateColumn, "duplicate expression in statistics definition")
		}
	}
	return c, nil
}

// addStatisticsKey adds a column or an expression to a statistics object. In a multivariate one its type must be sortable.
func (b *Binder) addStatisticsKey(o *desc.StatisticsObject, rel *desc.Relation, s *bind.TableScope, name string, e expr.Expr, several bool) error {
	if c, ok := e.(*expr.Column); ok {
		name = c.Name
	}
	if bind.SystemColumn(name) {
		return pgerr.New(pgerr.FeatureNotSupported, "statistics creation on system columns is not supported")
	}
	if name != "" {
		number, col := rel.Column(name)
		if number == 0 {
			return pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" does not exist", name)
		}
		if col.Virtual {
			return errVirtualStatistics()
		}
		if t := b.Catalog.Type(col.Type); keycodec.Supported(t) != nil {
			return pgerr.Newf(pgerr.FeatureNotSupported, "column \"%s\" cannot be used in statistics because its type %s has no default btree operator class", name, b.FormatType(t))
		}
		o.Columns = append(o.Columns, number)
		return nil
	}
	e, err := b.ResolveUnknown(e)
	if err != nil {
		return err
	}
	if bind.HasWholeRow(e) { // which PostgreSQL counts among them
		return pgerr.New(pgerr.FeatureNotSupported, "statistics creation on system columns is not supported")
	}
	if several && keycodec.Supported(e.Type()) != nil {
		return pgerr.Newf(pgerr.FeatureNotSupported, "expression cannot be used in multivariate statistics because its type %s has no default btree operator class", b.FormatType(e.Type()))
	}
	text, mentions, err := s.Store(e)
	if slices.ContainsFunc(mentions, func(n int16) bool { return n > 0 && rel.Columns[n-1].Virtual }) {
		return errVirtualStatistics()
	}
	o.Exprs = append(o.Exprs, desc.StatisticsExpr{Expr: text, Type: e.Type().OID, Collation: e.Collation()})
	return err
}

// statisticsNamed resolves a statistics object by its possibly qualified name.
func (b *Binder) statisticsNamed(parts []string) (*desc.StatisticsObject, error) {
	name := parts[len(parts)-1]
	path := b.SearchPath
	if len(parts) > 1 {
		schema, err := b.UsableQualifierSchema(parts, -1)
		if err != nil {
			return nil, err
		}
		path = path[:0:0]
		path = append(path, schema)
	}
	for _, schema := range path {
		if o, ok := b.Catalog.Find(desc.Lookup{Class: desc.ClassStatisticsObject, Namespace: schema, Name: name}).(*desc.StatisticsObject); ok {
			return o, nil
		}
	}
	return nil, pgerr.Newf(pgerr.UndefinedObject, "statistics object \"%s\" does not exist", strings.Join(parts, "."))
}

// alterStatistics binds ALTER STATISTICS … SET STATISTICS.
func (b *Binder) alterStatistics(n *pg.AlterStatsStmt) (logical.Utility, error) {
	a := &logical.AlterStatistics{Target: n.Stxstattarget.GetInteger().GetIval()}
	if n.Stxstattarget == nil { // DEFAULT
		a.Target = -1
	}
	const most = 10000
	if a.Target > most {
		b.warning(pgerr.InvalidParameterValue, "lowering statistics target to %d", most)
		a.Target = most
	} else if a.Target < -1 {
		return nil, pgerr.Newf(pgerr.InvalidParameterValue, "statistics target %d is too low", a.Target)
	}
	o, err := b.statisticsNamed(bind.Names(n.Defnames))
	switch {
	case err != nil && n.MissingOk:
		a.Missing = strings.TrimSuffix(pgerr.Of(err).Message, " does not exist")
		return a, nil
	case err != nil:
		return nil, err
	}
	a.Object = o.ID()
	return a, nil
}

// dropStatistics binds DROP STATISTICS.
func (b *Binder) dropStatistics(d *logical.Drop, n *pg.DropStmt) (logical.Utility, error) {
	d.What = "STATISTICS"
	for _, o := range n.Objects {
		found, err := b.statisticsNamed(bind.Names(o.GetList().GetItems()))
		switch {
		case err != nil && n.MissingOk:
			d.Missing = append(d.Missing, strings.TrimSuffix(pgerr.Of(err).Message, " does not exist"))
		case err != nil:
			return nil, err
		default:
			d.Objects = append(d.Objects, found.ID())
		}
	}
	return d, nil
}

func errVirtualStatistics() error {
	return pgerr.New(pgerr.FeatureNotSupported, "statistics creation on virtual generated columns is not supported")
}
