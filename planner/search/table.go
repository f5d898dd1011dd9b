package search

import (
	"math"
	"slices"

	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/planner/cost"
	"datapunk/planner/estimate"
	"datapunk/planner/plan"
	"datapunk/planner/rewrite"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/proof"
	"datapunk/types"
	"datapunk/types/collate"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

// guarded puts the conditions of row-level security before others, which do not come to see the rows
// that those hide: conditions hold in their order (S1).
func (s *Search) guarded(f *logical.TableRef, conds []expr.Expr) ([]expr.Expr, error) {
	if len(f.Secure) == 0 || f.Of != nil {
		return conds, nil
	}
	first, ok := s.secured[f]
	if !ok {
		for _, e := range f.Secure {
			first = append(first, expr.Conjuncts(s.fold(s.replace(e)))...)
		}
		var err error
		if first, err = s.expressions(first); err != nil {
			return nil, err
		}
		s.secured[f] = first
	}
	return slices.Concat(first, conds), nil
}

// table plans the reading of one base table under conditions.
func (s *Search) table(f *logical.TableRef, conds []expr.Expr) (plan.Node, error) {
	conds, err := s.guarded(f, conds)
	if err != nil {
		return nil, err
	}
	if len(f.Secure) > 0 && slices.ContainsFunc(conds, never) {
		s.describe(f, conds)
		return s.nothing([]logical.FromItem{f}), nil
	}
	if s.again > 0 {
		s.anew++
	}
	if members, later := s.members(f, conds); members != nil {
		var known parts
		node, err := s.family(f, members, later, func(m *logical.TableRef) (plan.Node, error) {
			n, err := s.table(m, conds)
			known.add(s, f, s.rows(m.Relation))
			return n, err
		})
		if len(members) > 1 {
			known.together(s, f)
		}
		return node, err
	}
	s.describe(f, conds)
	if s.opts.Checks == ChecksOfAll && f.Of == nil && s.excluded(f, conds) {
		return s.nothing([]logical.FromItem{f}), nil
	}
	rel, err := s.accessPaths(f, conds, nil)
	if err != nil {
		return nil, err
	}
	chosen := cheapestPath(rel.paths)
	if scan, ok := chosen.(*plan.Scan); ok && rel.ordered != nil && !scan.Unique {
		s.read[scan] = rel.ordered
	}
	return chosen, nil
}

// rows is how many rows a table has now.
func (s *Search) rows(rel *desc.Relation) float64 {
	if rows, ok := s.system(rel); ok {
		return rows
	}
	if rel.Source != nil {
		return max(s.foreignTable(rel).estimate.Rows, 1)
	}
	rows := s.stats.Rows(rel.OID)
	if rows <= 0 {
		if t := s.stats.Table(rel.OID); t != nil {
			rows = t.Rows
		}
	}
	return math.Max(rows, 1)
}

// uniqueKeys are the columns of a table's unique indexes, of those over all of its rows and plain columns.
func (s *Search) uniqueKeys(f *logical.TableRef) (keys [][]int16) {
	if len(f.Relation.Children) > 0 && !f.Only {
		return nil
	}
	for _, oid := range s.indexesOf(f.Relation) {
		x := s.catalog.Relation(oid)
		if x == nil || !x.Index.Unique || !x.Index.Immediate || x.Index.Invalid || x.Index.Predicate != "" {
			continue
		}
		if slices.ContainsFunc(x.Index.Keys, func(k desc.IndexKey) bool { return k.As != 0 }) { // it tells apart what the column's type may take for equal
			continue
		}
		var columns []int16
		for _, k := range x.Index.Keys {
			columns = append(columns, k.Column)
		}
		if !slices.Contains(columns, 0) { // an expression
			keys = append(keys, columns)
		}
	}
	return keys
}

// describe notes what is known of a table's columns, if it is read under conditions.
func (s *Search) describe(f *logical.TableRef, conds []expr.Expr) {
	rows := s.rows(f.Relation)
	t := s.stats.Table(f.Relation.OID)
	unique := make([]int16, 0, 8)
	var keys [][]int16
	for _, oid := range s.indexesOf(f.Relation) {
		x := s.catalog.Relation(oid)
		if x == nil || !x.Index.Unique || x.Index.Invalid || x.Index.Predicate != "" {
			continue
		}
		if len(x.Index.Keys) == 1 {
			unique = append(unique, x.Index.Keys[0].Column)
			continue
		}
		var columns []int16
		for _, k := range x.Index.Keys {
			columns = append(columns, k.Column)
		}
		if !slices.Contains(columns, 0) { // an expression
			keys = append(keys, columns)
		}
	}
	given := s.valued(conds)
	for _, c := range f.Cols {
		if c.Number < 0 && !s.needed[c.ID] { // system columns outnumber those of many tables, and few queries name one
			continue
		}
		k := estimate.Column{Rows: rows, Unique: c.Number == -1 || c.Number > 0 && slices.Contains(unique, c.Number), Keys: keys, Table: t, Of: f, Number: c.Number, Env: s.opts.Env, Given: given, ID: c.ID}
		if t != nil && c.Number > 0 {
			k.Stats = t.Columns[c.Number]
		}
		if t == nil && f.Relation.OID < desc.FirstUser {
			k.Stats = typical(c)
		}
		if k.Unique && len(conds) > 0 && s.wholeKey(f, c) {
			k.Meets = s.popular(f, given)
		}
		s.columns[c.ID] = k
	}
	s.describeComputed(f, estimate.Column{Rows: rows, Table: t, Of: f, Env: s.opts.Env})
}

func (s *Search) selected(rows float64, conds []expr.Expr) float64 {
	return math.Max(rows*s.share(conds...), 1)
}

// mostUnindexed is how many rows a member of a family may have that is read whole for each row of a nested loop.
const mostUnindexed = 1000

// lookup plans the inner side of a nested loop: an index of the table whose first
// keys are bound by the join's equalities. Nil if no index fits.
func (s *Search) lookup(f *logical.TableRef, conds, on []expr.Expr, outer map[expr.ColumnID]bool) (plan.Node, error) {
	all, err := s.guarded(f, slices.Concat(on, conds))
	if err != nil {
		return nil, err
	}
	if members, later := s.members(f, all); members != nil {
		// Some members may be read whole each time: a parent of others mostly has neither rows nor indexes.
		some := len(members) == 0
		node, err := s.family(f, members, later, func(m *logical.TableRef) (plan.Node, error) {
			found, err := s.lookup(m, all, nil, outer)
			if some = some || found != nil; found != nil || err != nil || m.Relation.Source != nil || s.rows(m.Relation) > mostUnindexed {
				return found, err
			}
			rel, err := s.accessPaths(m, all, nil)
			if err != nil {
				return nil, err
			}
			return rel.paths[0], nil
		})
		if !some {
			return nil, err
		}
		return node, err
	}
	rel, err := s.accessPaths(f, all, outer)
	if err != nil {
		return nil, err
	}
	chosen := cheapestPath(slices.DeleteFunc(rel.paths, func(n plan.Node) bool {
		if scan, ok := n.(*plan.Scan); ok {
			return !seeksOuter(scan, outer)
		}
		return !s.seeks(n, outer)
	}))
	if scan, ok := chosen.(*plan.Scan); ok {
		scan.Est.Total += s.far(scan)
	}
	return chosen, nil
}

// far is what a scan costs more if it is begun anew for each outer row.
func (s *Search) far(n *plan.Scan) float64 {
	if n.Unique {
		return 0
	}
	return s.cost.Far(s.lies(n.Table, nil))
}

// seeksOuter tells whether columns of an outer row bound a scan's ranges.
func seeksOuter(n *plan.Scan, outer map[expr.ColumnID]bool) bool {
	found := false
	look := func(e expr.Expr) { found = found || mentionsAny(e, outer) }
	n.Range.Each(look)
	for i := range n.Ranges {
		n.Ranges[i].Each(look)
	}
	if n.Found != nil {
		plan.Walk(n.Found, func(n plan.Node) {
			if n, ok := n.(*plan.Scan); ok {
				found = found || seeksOuter(n, outer)
			}
		})
	}
	return found
}

// ownColumns are the columns of a table reference.
func (s *Search) ownColumns(f *logical.TableRef) map[expr.ColumnID]bool {
	own := s.owned[f]
	if own == nil {
		own = make(map[expr.ColumnID]bool, len(f.Cols))
		for _, c := range f.Cols {
			own[c.ID] = true
		}
		s.owned[f] = own
	}
	return own
}

// readColumns are those of them that the query needs. All scans of the table share the lists, and none changes them.
func (s *Search) readColumns(f *logical.TableRef) (out []plan.Column, numbers []int16) {
	n := 0
	for i := range f.Cols {
		if s.needed[f.Cols[i].ID] {
			n++
		}
	}
	if n == 0 {
		return nil, nil
	}
	out, numbers = make([]plan.Column, 0, n), make([]int16, 0, n)
	for _, c := range f.Cols {
		if s.needed[c.ID] {
			out, numbers = append(out, column(c)), append(numbers, c.Number)
		}
	}
	return out, numbers
}

// byColumns tells whether a scan of a table reads its segments.
func (s *Search) byColumns(f *logical.TableRef) bool {
	return s.opts.Columnar != nil && !f.Target && s.opts.Columnar(f.Relation)
}

// expansions is the further cost of fetching scattered rows of a compressed table: all columns of each segment after the first.
func (s *Search) expansions(f *logical.TableRef, rows, fetched float64) float64 {
	const compressedRows, slowdown = segmentRows / 2, 3
	if !f.Relation.Compressed() {
		return 0
	}
	return max(min(fetched, rows/compressedRows)-1, 0) * slowdown * s.cost.Columns(compressedRows, len(f.Relation.Columns), 0)
}

// segmentRows is how many rows a column segment has at most.
const segmentRows = 1 << 16

// unpruned is how many rows a scan of a whole table reads. Segments lie in the order of the primary key, so it leaves out
// those that are outside a range of the key's first column. Rows within it are not tested for the conditions that make the range.
func (s *Search) unpruned(f *logical.TableRef, rows float64, conds []expr.Expr, own map[expr.ColumnID]bool) (read float64, untested int) {
	if rows <= segmentRows || f.Relation.Primary == 0 || !s.byColumns(f) {
		return rows, 0
	}
	first := &s.catalog.Relation(f.Relation.Primary).Index.Keys[0]
	i := slices.IndexFunc(f.Cols, func(c logical.Col) bool { return c.Number == first.Column })
	if i < 0 || f.Cols[i].Type.Collatable() {
		return rows, 0
	}
	key := &expr.Column{Typing: expr.Of(f.Cols[i].Type), ID: f.Cols[i].ID}
	ranges := slices.DeleteFunc(slices.Clone(conds), func(c expr.Expr) bool {
		op, value, ok := compared(c, key, own, first)
		_, constant := value.(*expr.Const)
		return !ok || !constant || op == "<>"
	})
	return min(rows, s.selected(rows, ranges)+2*segmentRows), len(ranges) // those at its ends are read whole
}

// throughout is what it costs to read columns of all rows of a table.
func (s *Search) throughout(f *logical.TableRef, rows float64, columns, conds int) float64 {
	if s.byColumns(f) {
		return s.cost.Columns(rows, columns, conds)
	}
	return s.cost.Scan(rows, conds)
}

// usable tells an index that has entries for all that the snapshot sees.
func (s *Search) usable(index *desc.Relation) bool {
	return index != nil && !index.Index.Invalid && !index.Index.Unused && index.Since <= s.opts.Snapshot && s.visible(index) &&
		!slices.ContainsFunc(index.Index.Keys, func(k desc.IndexKey) bool { return k.As != 0 }) // its order is not that of the type's operators
}

// operator finds an operator by its number, nil if there is none or nothing is known of them.
func (s *Search) operator(oid types.OID) *function.Operator {
	if s.opts.Env == nil || s.opts.Env.Functions == nil {
		return nil
	}
	return s.opts.Env.Functions.Operator(oid)
}

// indexPath reads a table by one index. n has the rows that the conditions leave.
func (s *Search) indexPath(f *logical.TableRef, index *desc.Relation, n *plan.Scan, conds []expr.Expr, own map[expr.ColumnID]bool, rows float64) (*plan.Scan, bool, error) {
	def := index.Index
	can, finder := access.Ability(def), access.Finder(def)
	n.Index = index
	known, fixed, fits, err := s.implied(index, f, conds)
	if err != nil || !fits {
		return nil, false, err
	}
	keys, err := s.keyExprs(f, def)
	if err != nil {
		return nil, false, err
	}
	if n.Computed = nil; slices.ContainsFunc(def.Keys, func(k desc.IndexKey) bool { return k.Column == 0 }) {
		n.Computed = make([]expr.Expr, len(keys))
		for i, k := range def.Keys {
			if k.Column == 0 {
				n.Computed[i] = keys[i]
			}
		}
	}
	n.IndexOnly = index.OID == f.Relation.Primary || !s.opts.NoIndexOnlyScan && s.covers(f.Relation, index, n.Numbers)
	if !n.IndexOnly && len(fixed) > 0 && !s.opts.NoIndexOnlyScan {
		others := slices.DeleteFunc(slices.Clone(n.Numbers), func(n int16) bool {
			return slices.ContainsFunc(fixed, func(f plan.Fixed) bool { return f.Number == n })
		})
		if n.IndexOnly = s.covers(f.Relation, index, others); n.IndexOnly {
			n.Fixed = fixed
		}
	}
	covered := index.OID == f.Relation.Primary
	seek := s.cost.IndexSeek
	if covered {
		seek = s.cost.KeySeek
	}
	// price is what it costs to read entries that meet some conditions, and the rows of those of them that meet others.
	price := func(found, fetched float64, entries, filters int, alone bool) float64 {
		switch {
		case covered && n.Unique:
			return s.cost.Key(filters)
		case covered && found >= rows:
			return s.throughout(f, rows, len(n.Numbers), filters)
		case covered:
			return s.cost.Scan(found, filters)
		case alone:
			return s.cost.Index(found, filters)
		}
		return s.cost.Index(found, entries) + s.cost.Fetch(fetched, s.lies(f.Relation, def), filters) + s.expansions(f, rows, fetched)
	}
	a := s.bind(f.Relation, def, keys, conds, own)
	if !enough(def, &a) {
		return nil, false, nil
	}

	n.Unique = def.Unique && def.Immediate && len(a.Keys) == len(def.Keys) && !slices.Contains(a.Keys, nil)
	// take reads by an answer's ranges, if that costs less than what n does.
	matched := 0.0
	take := func(a *answer, ranges []plan.Range, asked []expr.Expr, seeks float64) {
		_, filter := parted(conds, a.exact)
		filter = slices.DeleteFunc(filter, func(e expr.Expr) bool { return slices.Contains(known, e) })
		asked = with(asked, known)
		found := rows * s.share(asked...)
		if n.Unique {
			found = math.Min(found, 1)
		}
		found = math.Max(found, 1)
		var entries []expr.Expr
		if !n.IndexOnly && can.Ordered {
			entries, filter = s.onEntries(index, f, filter)
		}
		fetched := found
		if len(entries) > 0 {
			fetched = math.Max(rows*s.share(with(asked, entries)...), 1)
		}
		alone := n.IndexOnly
		if can.ByRow && ranges == nil {
			var answered []expr.Expr
			for i, c := range a.Sought {
				if c.Exact {
					answered = append(answered, conds[a.exact[i]])
				}
			}
			if alone = s.tells(n, answered); !alone && s.manyLists(a.Sought, def) {
				if len(answered) == 0 && slices.ContainsFunc(keys, func(e expr.Expr) bool { return e.Type().Root() == types.JSONB }) {
					fetched *= besides
				}
				a.Sought = slices.Clone(a.Sought)
				for i := range a.Sought {
					a.Sought[i].Exact = false
				}
			}
		}
		total := price(found, fetched, len(entries), len(filter), alone)
		if finder != nil {
			total += s.cost.Extents
		}
		found = min(found, fetched)
		if total += (seeks + math.Min(a.lists, found) - 1) * seek; matched == 0 || total < n.Est.Total {
			n.Range, n.Ranges, n.Entries, n.Filter = a.Range, ranges, entries, filter
			n.Conds, matched, n.Est.Total = a.shown, found, total
			for _, c := range entries {
				if onKey(c) && !rewrite.Contains(n.Conds, c) {
					n.Conds = append(n.Conds[:len(n.Conds):len(n.Conds)], c)
				}
			}
		}
	}
	take(&a, nil, a.asked(conds), 0)
	if can.Ordered && !n.Unique && n.Est.Total > worthKeys && len(a.Keys)+1 < len(keys) && len(a.exact) < len(conds) {
		if a, steps := s.skip(f.Relation, def, keys, conds, own); steps > 0 {
			take(&a, nil, a.asked(conds), 2*steps)
		}
	}
	if (can.Ordered || finder != nil) && !n.Unique {
		for i := range conds {
			if a, ranges := s.unite(f.Relation, def, keys, conds, i, own); ranges != nil {
				asked := a.asked(conds)
				if !a.has(i) {
					asked = append(asked, conds[i])
				}
				take(&a, ranges, asked, float64(len(ranges)-1))
			}
		}
	}
	if can.Several && !n.Bounded() && n.Ranges == nil {
		return nil, false, nil // rows without terms have no entries
	}
	n.Est.Rows = math.Min(matched, n.Est.Rows)
	if finder != nil {
		var again []expr.Expr // it finds what is near, too
		for i, c := range n.Conds {
			if n.Ranges != nil || !n.Sought[i].Exact {
				again = append(again, c)
			}
		}
		n.Filter = append(again, n.Filter...)
	}
	if !n.Bounded() && n.Ranges == nil && len(n.Entries) == 0 && len(known) == 0 {
		// Only its order could be of use, which indexed asks for.
		if !covered && !n.IndexOnly {
			return n, false, nil
		}
		return n, covered, nil
	}
	return n, true, nil
}

// enough tells whether an index can be read with what conditions say of its keys. One that is neither ordered nor searched by operators
// wants a value for every key.
func enough(def *desc.IndexDef, a *answer) bool {
	return access.Ability(def).Ordered || access.Finder(def) != nil || len(a.Keys) == len(def.Keys)
}

// implied are the conditions that all rows of a partial index meet. It is of no use (fits) if the conditions do not ask for
// what it has. fixed are columns that have one value there.
func (s *Search) implied(index *desc.Relation, f *logical.TableRef, conds []expr.Expr) (known []expr.Expr, fixed []plan.Fixed, fits bool, err error) {
	if index.Index.Predicate == "" {
		return nil, nil, true, nil
	}
	p, err := s.storedOf(f, index.Index.Predicate)
	if err != nil || !proof.Implies(s.operator, conds, p) {
		return nil, nil, false, err
	}
	has := expr.Conjuncts(p)
	for _, c := range conds {
		if proof.Implies(s.operator, has, c) {
			known = append(known, c)
		}
	}
	for _, e := range has {
		if c, v := constantly(e); c != nil {
			at := slices.IndexFunc(f.Cols, func(col logical.Col) bool { return col.ID == c.ID })
			fixed = append(fixed, plan.Fixed{Number: f.Cols[at].Number, Value: v})
		}
	}
	return known, fixed, true, nil
}

// constantly finds the column that a condition leaves one value, if equal ones of its type look the same.
func constantly(e expr.Expr) (*expr.Column, *vector.Vector) {
	switch e := e.(type) {
	case *expr.Column:
		return e, expr.NewConst(types.BoolType, true).Value
	case *expr.Not:
		if c, ok := e.Arg.(*expr.Column); ok {
			return c, expr.NewConst(types.BoolType, false).Value
		}
	case *expr.IsNull:
		if c, ok := e.Arg.(*expr.Column); ok && !e.Not && !e.Row {
			return c, vector.NullConst(c.T)
		}
	case *expr.Call:
		if len(e.Args) != 2 || estimate.Operator(e) != "=" {
			return nil, nil
		}
		of := e.Args[0]
		if cast, ok := of.(*expr.Cast); ok && cast.Method == expr.Relabel && cast.Arg.Type() == types.Varchar {
			of = cast.Arg
		}
		c, ok := of.(*expr.Column)
		v, constant := e.Args[1].(*expr.Const)
		if !ok || !constant || v.Value.Null(0) {
			return nil, nil
		}
		switch v.T {
		case types.Text:
			if collate.Bytewise(uint32(e.C)) && (c.T == types.Text || c.T == types.Varchar) {
				return c, v.Value
			}
		case types.Int2, types.Int4, types.Int8, types.Date, types.Timestamp, types.Timestamptz:
			if c.T == v.T {
				return c, v.Value
			}
		}
	}
	return nil, nil
}

// lies tells how the rows lie that an index finds: near each other as far as its first column grows or falls with the place of
// its row. Without an index they are found in the order of their places, though not one behind the other.
func (s *Search) lies(rel *desc.Relation, def *desc.IndexDef) cost.Table {
	t := s.stats.Table(rel.OID)
	if t == nil {
		return cost.Table{}
	}
	lies := cost.Table{Bytes: t.Bytes}
	if def == nil {
		lies.Order = 0.5
	} else if c := t.Columns[def.Keys[0].Column]; c != nil {
		lies.Order = c.Correlation * c.Correlation
	}
	return lies
}

// with are conditions of two lists, each once.
func with(a, b []expr.Expr) []expr.Expr {
	out := slices.Clip(a)
	for _, e := range b {
		if !slices.Contains(a, e) {
			out = append(out, e)
		}
	}
	return out
}

// parted divides conditions into those at some places and the others.
func parted(conds []expr.Expr, at []int) (in, out []expr.Expr) {
	taken := make([]bool, len(conds))
	for _, i := range at {
		in, taken[i] = append(in, conds[i]), true
	}
	for i, c := range conds {
		if !taken[i] {
			out = append(out, c)
		}
	}
	return in, out
}

func (s *Search) keyExprs(f *logical.TableRef, def *desc.IndexDef) ([]expr.Expr, error) {
	keys := make([]expr.Expr, len(def.Keys))
	for i, k := range def.Keys {
		var err error
		if keys[i], err = s.keyExpr(f, k); err != nil {
			return nil, err
		}
	}
	return keys, nil
}

// keyExpr is an index key as an expression over the reference's columns.
func (s *Search) keyExpr(f *logical.TableRef, k desc.IndexKey) (expr.Expr, error) {
	if k.Column != 0 {
		if c := columnOf(f.Cols, k.Column); c != nil {
			return c, nil
		}
		return &expr.Column{}, nil // which the statement does not see
	}
	return s.storedOf(f, k.Expr)
}

// stored binds what an index keeps, folded as the conditions are that it is compared with.
func (s *Search) stored(text string, cols []logical.Col) (expr.Expr, error) {
	e, err := s.opts.Stored(text, cols)
	if err != nil {
		return nil, err
	}
	return s.fold(e), nil
}

// covers tells whether the entries of an index hold every column asked for: as those of the index, or in the key of the row
// that each of them names.
func (s *Search) covers(table, index *desc.Relation, numbers []int16) bool {
	can := access.Ability(index.Index)
	if !can.Holds && !can.ByRow {
		return false
	}
	for _, n := range numbers {
		own := can.Holds && (slices.Contains(index.Index.Include, n) || hasKey(index.Index, n))
		if !own && !s.names(table, n) {
			return false
		}
	}
	return true
}

func hasKey(def *desc.IndexDef, number int16) bool {
	return slices.ContainsFunc(def.Keys, func(k desc.IndexKey) bool { return k.Column == number })
}

// names tells whether a column can be read from the keys by which a table's rows are named.
func (s *Search) names(table *desc.Relation, number int16) bool {
	return number > 0 && slices.ContainsFunc(s.places(table), func(k desc.IndexKey) bool {
		t := s.catalog.Type(k.Type)
		return k.Column == number && t != nil && !keycodec.Lossy(keycodec.Column{Type: t, Collation: k.Order()})
	})
}

// places are the columns by which a table's rows lie, nil if they lie by number.
func (s *Search) places(table *desc.Relation) []desc.IndexKey {
	if primary := s.catalog.Relation(table.Primary); table.Primary != 0 && primary != nil {
		return primary.Index.Keys
	}
	return nil
}

func mentionsAny(e expr.Expr, cols map[expr.ColumnID]bool) bool {
	return expr.Mentions(e, func(id expr.ColumnID) bool { return cols[id] })
}
