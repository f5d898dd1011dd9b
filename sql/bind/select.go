package bind

import (
	"maps"
	"slices"
	"strconv"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/internal/stack"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
)

// selectStmt binds SELECT, VALUES and set operations.
func (b *Binder) selectStmt(n *pg.SelectStmt, parent *scope) (*logical.Query, error) {
	saved := b.keepUnknown
	b.keepUnknown = 0
	defer func() { b.keepUnknown = saved }()
	s, err := b.open(parent, n.WithClause)
	if err != nil {
		return nil, err
	}
	q := s.q
	q.keepUnknown = saved > 0
	if n.IntoClause != nil {
		return nil, b.Errorf(n.IntoClause.Rel.GetLocation(), pgerr.SyntaxError, "SELECT ... INTO is not allowed here")
	}
	switch {
	case n.Op != pg.SetOperation_SETOP_NONE && n.Op != pg.SetOperation_SET_OPERATION_UNDEFINED:
		err = b.setOperation(s, n)
	case len(n.ValuesLists) > 0:
		err = b.valuesQuery(s, n)
	default:
		err = b.plainSelect(s, n)
	}
	if err != nil {
		return nil, err
	}
	b.finish(q)
	return q.out, b.rewriteGroups(q)
}

// finish copies the properties found during binding to the result.
func (b *Binder) finish(q *query) {
	q.out.SetReturning = len(q.sets) > 0
	q.out.Aggregates = q.aggregates
	q.out.Volatile = q.volatile
	if q.out.Change == nil {
		q.out.CacheEffects()
	}
	if v := q.through; v != nil && v.need != nil { // the views' owners need the same privileges as the user
		for _, l := range v.levels {
			l.need.Privilege = v.need.Privilege
		}
	}
	q.out.Outer = slices.AppendSeq(q.out.Outer, maps.Keys(q.outer))
	for _, c := range q.out.CTEs {
		q.out.Outer = append(q.out.Outer, b.outerOf(q, c.Query.Outer)...)
	}
}

// outerOf keeps the columns that do not belong to q.
func (ct *columnTable) outerOf(q *query, ids []expr.ColumnID) []expr.ColumnID {
	return sliceutil.Filter(ids, func(id expr.ColumnID) bool { return ct.home.of(id) != q && !q.outer[id] })
}

func (b *Binder) plainSelect(s *scope, n *pg.SelectStmt) error {
	q := s.q
	if err := b.fromClause(s, n.FromClause); err != nil {
		return err
	}
	q.windows = nil
	for _, w := range n.WindowClause {
		q.windows = append(q.windows, namedWindow{def: w.GetWindowDef()})
	}
	q.clause = inTargets
	targets, err := b.targetList(s, n.TargetList)
	if err != nil {
		return err
	}
	q.out.Targets = targets
	if q.out.Where, err = b.where(s, n.WhereClause); err != nil {
		return err
	}
	if n.HavingClause != nil {
		q.clause = inHaving
		h, err := b.expr(s, n.HavingClause)
		if err != nil {
			return err
		}
		if q.out.Having, err = b.toBool(h, "HAVING", Location(n.HavingClause)); err != nil {
			return err
		}
	}
	if err := b.orderBy(s, n.SortClause); err != nil {
		return err
	}
	if err := b.groupBy(s, n); err != nil {
		return err
	}
	if err := b.distinct(s, n); err != nil {
		return err
	}
	if err := b.resolveTargets(q, q.keepUnknown); err != nil {
		return err
	}
	if err := b.limit(s, n); err != nil {
		return err
	}
	if err := b.windowClauses(s); err != nil {
		return err
	}
	if q.aggregates {
		if err := b.noRecursion(q); err != nil {
			return err
		}
	}
	if len(n.GroupClause) > 0 || n.HavingClause != nil || q.aggregates {
		q.out.Grouped = true
		if err := b.checkGrouping(q); err != nil {
			return err
		} else if err := b.labelGroups(q.out); err != nil {
			return err
		}
	}
	return b.locking(s, n.LockingClause)
}

func (b *Binder) where(s *scope, node *pg.Node) (expr.Expr, error) {
	if node == nil {
		return nil, nil
	}
	s.q.clause = InWhere
	e, err := b.expr(s, node)
	if err != nil {
		return nil, err
	}
	return b.toBool(e, "WHERE", Location(node))
}

func (b *Binder) limit(s *scope, n *pg.SelectStmt) error {
	q := s.q
	q.out.WithTies = n.LimitOption == pg.LimitOption_LIMIT_OPTION_WITH_TIES
	bound := func(node *pg.Node, c Clause, what string) (expr.Expr, error) {
		if node == nil {
			return nil, nil
		}
		q.clause = c
		if k := node.GetAConst(); k != nil && k.Isnull {
			if c == inLimit && q.out.WithTies {
				return nil, pgerr.New(pgerr.InvalidRowCountInLimitClause, "row count cannot be null in FETCH FIRST ... WITH TIES clause")
			}
			q.out.LimitAll = q.out.LimitAll || c == inLimit
			return nil, nil
		}
		e, err := b.expr(&scope{parent: s.parent, q: q, ctes: s.ctes}, node)
		if err != nil {
			if pe, ok := err.(*pgerr.Error); ok && pe.Code == pgerr.UndefinedColumn {
				if _, e2 := b.expr(s, node); e2 == nil {
					return nil, b.Errorf(Location(node), pgerr.InvalidColumnReference, "argument of %s must not contain variables", what)
				}
			}
			return nil, err
		}
		if !b.CanCoerce(e.Type(), types.Int8, types.Assignment) {
			return nil, b.Errorf(Location(node), pgerr.DatatypeMismatch, "argument of %s must be type bigint, not type %s", what, b.FormatType(e.Type()))
		}
		return b.convert(e, types.Int8, -1, types.Assignment, Location(node))
	}
	var err error
	if q.out.Offset, err = bound(n.LimitOffset, inOffset, "OFFSET"); err != nil {
		return err
	}
	if q.out.Limit, err = bound(n.LimitCount, inLimit, "LIMIT"); err != nil {
		return err
	}
	if q.out.WithTies && len(q.out.OrderBy) == 0 {
		return pgerr.New(pgerr.SyntaxError, "WITH TIES cannot be specified without ORDER BY clause")
	}
	return nil
}

// valuesQuery binds VALUES as a statement or subquery.
func (b *Binder) valuesQuery(s *scope, n *pg.SelectStmt) error {
	q := s.q
	q.clause = inValues
	q.out.Command = logical.Values
	columns, err := b.valuesRows(s, n.ValuesLists)
	if err != nil {
		return err
	}
	for i, c := range columns {
		q.out.Targets = append(q.out.Targets, logical.Target{ID: b.newColumn(q), Name: "column" + strconv.Itoa(i+1),
			Expr: &expr.Column{Typing: c, ID: 0}})
	}
	for i := range q.out.Targets {
		c := q.out.Targets[i].Expr.(*expr.Column)
		c.ID, c.Name = q.out.Targets[i].ID, q.out.Targets[i].Name
	}
	if len(n.LockingClause) > 0 {
		return pgerr.New(pgerr.FeatureNotSupported, "FOR UPDATE cannot be applied to VALUES")
	}
	if err := b.valuesOrder(s, n); err != nil {
		return err
	}
	return b.limit(s, n)
}

// valuesOrder lets ORDER BY of VALUES and set operations name output columns only.
func (b *Binder) valuesOrder(s *scope, n *pg.SelectStmt) error {
	q := s.q
	item := &source{visible: true, reach: true}
	if q.out.SetOp == nil {
		item.name, item.named = "*VALUES*", true
	}
	for _, t := range q.out.Targets {
		item.cols = append(item.cols, logical.Col{ID: t.ID, Name: t.Name, Type: t.Expr.Type(), Mod: t.Expr.Mod(), Collation: t.Expr.Collation()})
	}
	inner := &scope{parent: s.parent, q: q, items: []*source{item}, ctes: s.ctes}
	before := len(q.out.Targets)
	if err := b.orderBy(inner, n.SortClause); err != nil {
		return err
	}
	if len(q.out.Targets) > before && q.out.SetOp != nil {
		return b.Errorf(Location(n.SortClause[0].GetSortBy().Node), pgerr.FeatureNotSupported, "invalid UNION/INTERSECT/EXCEPT ORDER BY clause").
			WithDetail("Only result column names can be used, not expressions or functions.").
			WithHint("Add the expression/function to every SELECT, or move the UNION into a FROM clause.")
	}
	return nil
}

// valuesLists binds the rows of VALUES, and coerces each column to its common type. If coerce is given, it does the coercion
// instead, for each row before the next is bound, and DEFAULT is allowed as a value.
func (b *Binder) valuesLists(s *scope, lists []*pg.Node, targets []expr.Typing, coerce func(row []expr.Expr, items []*pg.Node) error) ([][]expr.Expr, []expr.Typing, error) {
	if err := budget.Check(valueBytes * int64(parser.PackedValues(lists))); err != nil {
		return nil, nil, err
	}
	rows := make([][]expr.Expr, 0, len(lists))
	var locations []int32 // of all values, by row, unless coerce is given
	for items := range parser.Rows(lists) {
		stack.Poll()
		row := make([]expr.Expr, 0, len(items))
		for _, i := range items {
			if len(row) < len(targets) {
				if c := b.typedLiteral(i.GetAConst(), targets[len(row)]); c != nil {
					row = append(row, c)
					continue
				}
			}
			if i.GetSetToDefault() != nil && coerce != nil {
				row = append(row, &expr.Default{Typing: expr.Of(types.Unknown)})
				continue
			}
			list, err := b.expandable(s, i)
			if err != nil {
				return nil, nil, err
			}
			for _, t := range list {
				row = append(row, t.Expr)
			}
			if len(row) > mostTargets && coerce == nil && !b.stored {
				return nil, nil, errManyTargets()
			}
		}
		if len(rows) > 0 && len(row) != len(rows[0]) {
			return nil, nil, b.Errorf(Location(items[0]), pgerr.SyntaxError, "VALUES lists must all be the same length")
		}
		if coerce != nil {
			if err := coerce(row, items); err != nil {
				return nil, nil, err
			}
		} else {
			for c := range row {
				locations = append(locations, Location(items[min(c, len(items)-1)]))
			}
		}
		rows = append(rows, row)
	}
	columns := make([]expr.Typing, len(rows[0]))
	for c := range columns {
		if coerce != nil {
			columns[c] = expr.Of(types.Unknown)
			continue
		}
		column := make([]expr.Expr, len(rows))
		where := make([]int32, len(rows))
		for r := range rows {
			column[r], where[r] = rows[r][c], locations[r*len(columns)+c]
			rows[r][c] = nil // so that a literal is freed once it is converted
		}
		t, err := b.toCommon(column, "VALUES", where)
		if err != nil {
			return nil, nil, err
		}
		columns[c] = expr.Typing{T: t, M: commonMod(column, t), C: t.Collation}
		if t.Collatable() {
			if k, err := b.combine(column, where[0]); err != nil {
				return nil, nil, err
			} else if k != 0 {
				columns[c].C = k
			}
		}
		for r := range rows {
			rows[r][c] = column[r]
		}
	}
	return rows, columns, nil
}
