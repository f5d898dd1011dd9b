package bind

import (
	"slices"

	"datapunk/catalog/token"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// scope is the namespace for column references: the FROM items of one query, and then those of the enclosing queries.
type scope struct {
	parent *scope
	q      *query
	items  []*source
	ctes   []*logical.CTE
	hidden []string        // names that a join's alias hides
	later  map[string]bool // WITH queries of this list that are not in ctes yet
	// hidden is a WITH RECURSIVE item that may not be mentioned here.
	noOuter bool
	// columnless is set where no column reference is allowed, as in DEFAULT.
	columnless bool
}

// source is one name in FROM and its columns.
type source struct {
	name    string // "" if columns cannot be qualified by it
	schema  types.OID
	cols    []logical.Col
	rel     *logical.TableRef
	item    logical.FromItem
	visible bool                        // its columns may be named without the table (not under a JOIN alias)
	named   bool                        // its columns may be named with the table
	joined  bool                        // it is an operand of a JOIN
	maybe   bool                        // an outer join may null-extend it
	reach   bool                        // false if it exists but cannot be referenced from here; kept for the error message
	barred  bool                        // cannot be referenced, despite LATERAL
	outer   bool                        // barred by a RIGHT or FULL join
	exprs   map[expr.ColumnID]expr.Expr // merged columns of USING
	exists  expr.Expr                   // of a row version: null if there is no such row
}

// column finds a column by its unqualified name.
func (ct *columnTable) column(s *scope, name string, location int32) (expr.Expr, error) {
	for level := s; level != nil; level = level.parent {
		var found expr.Expr
		for _, item := range level.items {
			if !item.visible {
				continue
			}
			for i := range item.cols {
				c := &item.cols[i]
				if c.Name != name || (c.Hidden && c.Number >= 0) {
					continue
				}
				if item.barred {
					return nil, ct.barredError(item, location)
				}
				if !item.reach || c.Hidden && item.joined && !ct.stored && level.hasElsewhere(item, name) {
					continue
				}
				if found != nil {
					if c.Hidden {
						continue // a system column of a second table
					}
					return nil, ct.Errorf(location, pgerr.AmbiguousColumn, "column reference \"%s\" is ambiguous", name)
				}
				if err := ct.readable(s, c, location); err != nil {
					return nil, err
				}
				found = ct.columnExpr(level, s, item, c)
			}
		}
		if found != nil {
			return found, nil
		}
		if level.noOuter {
			break
		}
	}
	return nil, nil
}

// hasElsewhere reports whether a visible source other than item has a column of this name. PostgreSQL requires the system columns of
// a JOIN's operands to be qualified; here that is required only if the name is not unique.
func (s *scope) hasElsewhere(item *source, name string) bool {
	return slices.ContainsFunc(s.items, func(other *source) bool {
		return other != item && other.visible && other.reach &&
			slices.ContainsFunc(other.cols, func(c logical.Col) bool { return c.Name == name })
	})
}

// reads reports whether the query's own FROM has a column of some name.
func (s *scope) reads(name string) bool {
	for level := s; level != nil && level.q == s.q; level = level.parent {
		if slices.ContainsFunc(level.items, func(item *source) bool { return item.has(name) }) {
			return true
		}
	}
	return false
}

// has reports whether an unqualified name matches a column of the item.
func (item *source) has(name string) bool {
	return item.visible && slices.ContainsFunc(item.cols, func(c logical.Col) bool { return c.Name == name && (!c.Hidden || c.Number < 0) })
}

// outOfReach finds a table that has a column of a name, but cannot be referenced from here, such as the target of an INSERT.
// Such a column does not affect name resolution, and only explains an error.
func (s *scope) outOfReach(name string) *source {
	for level := s; level != nil; level = level.parent {
		for _, item := range level.items {
			if !item.reach && item.has(name) {
				return item
			}
		}
		if level.noOuter {
			break
		}
	}
	return nil
}

// columnExpr returns a reference to a column, and records it as an outer reference in each query in between.
func (ct *columnTable) columnExpr(level, from *scope, item *source, c *logical.Col) expr.Expr {
	e, merged := item.exprs[c.ID]
	view, _ := item.item.(*logical.SubqueryRef)
	switch {
	case merged && (view == nil || view.View == nil):
		expr.Walk(e, func(e expr.Expr) bool {
			if c, ok := e.(*expr.Column); ok {
				ct.needOrigin(c.ID)
			}
			return true
		})
	case merged: // of a view that is written to
		ct.needOrigin(c.ID)
	default:
		ct.needOrigin(c.ID)
	}
	if merged {
		ct.noteOuter(e, from)
		return e
	}
	column := &expr.Column{Typing: expr.Typing{T: c.Type, M: c.Mod, C: ct.OwnCollation(c.Collation)}, ID: c.ID, Name: c.Name}
	ct.noteOuter(column, from)
	return column
}

// noteOuter records the columns of e that belong to queries enclosing from.q.
func (ct *columnTable) noteOuter(e expr.Expr, from *scope) {
	expr.Walk(e, func(e expr.Expr) bool {
		switch x := e.(type) {
		case *expr.Column:
			ct.noteColumn(x.ID, from)
		case *expr.Subquery:
			for _, id := range x.Outer {
				ct.noteColumn(id, from)
			}
		}
		return true
	})
}

func (ct *columnTable) noteColumn(id expr.ColumnID, from *scope) {
	home := ct.home.of(id)
	for q := from.q; q != nil && q != home; q = q.parent {
		if !q.outer[id] {
			q.outer[id] = true
			ct.noted = append(ct.noted, note{q, id})
		}
	}
}

// qualified finds t.name (schema may be 0).
func (ct *columnTable) relation(s *scope, schema types.OID, table string, location int32) (*source, *scope, error) {
	unreachable := false
	for level := s; level != nil; level = level.parent {
		var found *source
		for _, item := range level.items {
			if !item.named || item.name != table || (schema != 0 && item.schema != schema) {
				continue
			}
			if item.barred {
				return nil, nil, ct.barredError(item, location)
			}
			if !item.reach {
				unreachable = true
				continue
			}
			if found != nil {
				return nil, nil, ct.Errorf(location, pgerr.AmbiguousAlias, "table reference \"%s\" is ambiguous", table)
			}
			found = item
		}
		if found != nil {
			return found, level, nil
		}
		if level.noOuter {
			break
		}
	}
	if unreachable {
		return nil, nil, ct.entryError(pgerr.UndefinedTable, table, location)
	}
	return nil, nil, nil
}

// entryError returns the error for a table that is in FROM, but cannot be referenced from here.
func (ct *columnTable) entryError(code pgerr.Code, table string, location int32) error {
	return ct.Errorf(location, code, "invalid reference to FROM-clause entry for table \"%s\"", table).
		WithHint("There is an entry for table \"%s\", but it cannot be referenced from this part of the query.", table)
}

// barredError returns the error for a table that a LATERAL item may not reference.
func (ct *columnTable) barredError(item *source, location int32) error {
	if !item.outer {
		return ct.entryError(pgerr.InvalidColumnReference, item.name, location)
	}
	return ct.Errorf(location, pgerr.InvalidColumnReference, "invalid reference to FROM-clause entry for table \"%s\"", item.name).
		WithDetail("The combining JOIN type must be INNER or LEFT for a LATERAL reference.")
}

// field finds a column of one source by name.
func (ct *columnTable) field(s, level *scope, item *source, name string, location int32) (expr.Expr, error) {
	var found *logical.Col
	if ct.stored {
		if place, ok := token.ReadDuplicateColumn(name); ok && place < len(item.cols) {
			found = &item.cols[place]
		}
	}
	for i := range item.cols {
		c := &item.cols[i]
		if c.Name == name && !(c.Hidden && c.Number >= 0) {
			if found != nil {
				return nil, ct.Errorf(location, pgerr.AmbiguousColumn, "column reference \"%s\" is ambiguous", name)
			}
			found = c
		}
	}
	if found == nil {
		return nil, nil
	}
	if err := ct.readable(s, found, location); err != nil {
		return nil, err
	}
	return ct.columnExpr(level, s, item, found), nil
}

// readable refuses system columns in the conditions of MERGE, and in most expressions of a table.
func (ct *columnTable) readable(s *scope, c *logical.Col, location int32) error {
	if s.q.clause == inMergeWhen && c.Hidden && c.Number < 0 && c.Name != "tableoid" {
		return ct.Errorf(location, pgerr.InvalidColumnReference, "cannot use system column \"%s\" in MERGE WHEN condition", c.Name)
	}
	if c.Number == thisTable && s.q.clause != InCheck && s.q.clause != InGenerated {
		return ct.missingColumn(s, "", c.Name, location)
	}
	return nil
}

// missingTable returns the error for a qualified name whose table is not in scope.
func (ct *columnTable) missingTable(s *scope, table string, location int32) error {
	// A table whose alias hides its name gets a hint.
	for level := s; level != nil; level = level.parent {
		for _, item := range level.items {
			if item.rel != nil && item.rel.Aliased && item.rel.Relation.Name == table {
				e := ct.Errorf(location, pgerr.UndefinedTable, "invalid reference to FROM-clause entry for table \"%s\"", table)
				return e.WithHint("Perhaps you meant to reference the table alias \"%s\".", item.name)
			}
		}
		if slices.Contains(level.hidden, table) {
			return ct.entryError(pgerr.UndefinedTable, table, location)
		}
	}
	return ct.Errorf(location, pgerr.UndefinedTable, "missing FROM-clause entry for table \"%s\"", table)
}

// missingColumn returns the error for an unknown column, with PostgreSQL's hint if a similar name exists.
func (ct *columnTable) missingColumn(s *scope, table, name string, location int32) error {
	if SystemColumn(name) { // which a table's own expressions do not have
		switch s.q.clause {
		case InIndexExpr, InIndexPredicate:
			return pgerr.New(pgerr.FeatureNotSupported, "index creation on system columns is not supported")
		case InStatistics:
			return pgerr.New(pgerr.FeatureNotSupported, "statistics creation on system columns is not supported")
		case InPartitionKey:
			return pgerr.New(pgerr.InvalidObjectDefinition, "partition key expressions cannot contain system column references")
		case InGenerated:
			return ct.Errorf(location, pgerr.InvalidColumnReference, "cannot use system column \"%s\" in column generation expression", name)
		case InCheck:
			return ct.Errorf(location, pgerr.InvalidColumnReference, "system column \"%s\" reference in check constraint is invalid", name)
		}
	}
	var e *pgerr.Error
	if table != "" {
		e = ct.Errorf(location, pgerr.UndefinedColumn, "column %s.%s does not exist", table, name)
	} else {
		e = ct.Errorf(location, pgerr.UndefinedColumn, "column \"%s\" does not exist", name)
	}
	// As in PostgreSQL, at most three letters and half of the name may differ. If more than two names are equally close, none is
	// suggested.
	best, places := 4, []string(nil)
	var items []*source
	for level := s; level != nil; level = level.parent {
		items = append(items, level.items...)
	}
	for _, item := range items {
		if item.name == "" {
			continue
		}
		far := 0
		if table != "" {
			far = distance(table, item.name, 4)
		}
		for _, c := range item.cols {
			d := distance(name, c.Name, len(name)+1)
			if c.Hidden || d > len(name)/2 || far > best {
				continue
			}
			switch d += far; {
			case d < best:
				best, places = d, []string{item.name + "." + c.Name}
			case d > best:
			case len(places) == 2:
				best, places = d-1, nil
			case d <= 3:
				places = append(places, item.name+"."+c.Name)
			}
		}
	}
	switch len(places) {
	case 1:
		e.WithHint("Perhaps you meant to reference the column \"%s\".", places[0])
	case 2:
		e.WithHint("Perhaps you meant to reference the column \"%s\" or the column \"%s\".", places[0], places[1])
	}
	return e
}

// distance is the Levenshtein distance of two names, or limit if it is larger.
func distance(from, to string, limit int) int {
	a, b := []rune(from), []rune(to)
	if d := len(a) - len(b); d >= limit || -d >= limit {
		return limit
	}
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := 1; i <= len(a); i++ {
		last := row[0]
		row[0] = i
		for j := 1; j <= len(b); j++ {
			cost := last
			if a[i-1] != b[j-1] {
				cost++
			}
			last = row[j]
			row[j] = min(cost, row[j]+1, row[j-1]+1)
		}
	}
	return min(row[len(b)], limit)
}
