package deparse

import (
	"slices"
	"strconv"

	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// In shown form, columns have their current names, and those that USING merges must have the same name on both sides. So, as in
// PostgreSQL, all FROM items get their column names before anything is printed, in three steps: joins push the names of merged
// columns down to their inputs, tables name their remaining columns, and joins inherit their inputs' names. An item whose names
// have changed prints them as a list after its alias.

// shape is a FROM item with the names of its columns.
type shape struct {
	ids     []expr.ColumnID
	bound   []string // as the query knew them; "" for a column that came later
	own     []string // as the item itself calls them today
	names   []string // as they are printed; "" while not chosen
	sides   [][2]int // of a join: which column of its left and right side each is, -1 for none
	using   []string // of a join: the names of its merged columns
	parents []string // likewise of the joins around
	listed  bool     // the names are printed after the alias
}

// naming chooses the names for one query.
type naming struct {
	p      *printer
	strict bool // names of merged columns are unique in the whole query
	taken  []string
}

// behind has the names of columns inside an aliased join, which hides them from the outside.
type behind struct {
	columns map[expr.ColumnID]string
	merged  map[expr.Expr]string
}

func (p *printer) nameColumns(items []logical.FromItem) {
	n := &naming{p: p}
	for _, f := range items {
		n.measure(f)
		n.strict = n.strict || mergesValues(f)
	}
	for _, f := range items {
		n.push(f, nil)
	}
	for _, f := range items {
		n.settle(f)
	}
}

// mergesValues reports whether an item is a join without an alias that has a merged column which is neither input's. Only its
// unqualified name can refer to that.
func mergesValues(f logical.FromItem) bool {
	j, ok := f.(*logical.Join)
	if !ok {
		return false
	}
	value := func(m logical.MergedCol) bool { _, column := m.Expr.(*expr.Column); return !column }
	return j.Alias == "" && slices.ContainsFunc(j.Merged, value) || mergesValues(j.Left) || mergesValues(j.Right)
}

// measure lists the columns of an item.
func (n *naming) measure(f logical.FromItem) *shape {
	s := &shape{}
	n.p.shapes[f] = s
	j, ok := f.(*logical.Join)
	if !ok {
		n.measureSource(f, s)
		s.names = make([]string, len(s.ids))
		return s
	}
	left, right := n.measure(j.Left), n.measure(j.Right)
	merged := [2]map[int]bool{{}, {}}
	for i, name := range j.Using {
		l, r := slices.Index(left.bound, name), slices.Index(right.bound, name)
		merged[0][l], merged[1][r] = true, true
		s.sides, s.ids, s.bound = append(s.sides, [2]int{l, r}), append(s.ids, j.Merged[i].ID), append(s.bound, name)
	}
	for k, side := range []*shape{left, right} {
		for i := range side.ids {
			if !merged[k][i] {
				at := [2]int{-1, -1}
				at[k] = i
				s.sides, s.ids, s.bound = append(s.sides, at), append(s.ids, side.ids[i]), append(s.bound, side.bound[i])
			}
		}
	}
	s.own, s.names = make([]string, len(s.ids)), make([]string, len(s.ids))
	if j.Alias != "" {
		for i := range j.Cols {
			s.bound[i] = j.Cols[i].Name
			if j.Cols[i].Aliased {
				s.own[i] = j.Cols[i].Name
			}
		}
	}
	return s
}

func (n *naming) measureSource(f logical.FromItem, s *shape) {
	add := func(c *logical.Col, own string) {
		if !c.Hidden {
			s.ids, s.bound, s.own = append(s.ids, c.ID), append(s.bound, c.Name), append(s.own, own)
		}
	}
	plain := func(cols []logical.Col) {
		for i := range cols {
			add(&cols[i], cols[i].Name)
		}
	}
	switch t := f.(type) {
	case *logical.TableRef:
		for i := range t.Cols {
			if c := &t.Cols[i]; c.Number > 0 {
				add(c, t.Relation.Columns[c.Number-1].Name)
			}
		}
	case *logical.SubqueryRef:
		if s.listed = t.ColAlias || t.View == nil && renamed(t); t.View == nil {
			plain(t.Cols)
			return
		}
		for i := range t.Cols {
			add(&t.Cols[i], t.View.Columns[t.Cols[i].Number-1].Name)
		}
		s.listed = false
	case *logical.CTERef:
		plain(t.Cols)
		for i := range t.Cols {
			s.listed = s.listed || i < len(t.CTE.Cols) && t.Cols[i].Name != t.CTE.Cols[i].Name
		}
	case *logical.FunctionRef:
		plain(t.Cols)
		name, columns := expr.TableFunction(t.Calls[0].Expr)
		s.listed = name == "" || otherNames(t, columns)
	case *logical.ValuesRef:
		plain(t.Cols)
		s.listed = true
	}
}

// push passes the names of a join's merged columns, and the names that the join has received, down to its inputs.
func (n *naming) push(f logical.FromItem, parents []string) {
	j, ok := f.(*logical.Join)
	if !ok {
		return
	}
	s, left, right := n.p.shapes[f], n.p.shapes[j.Left], n.p.shapes[j.Right]
	down := func(i int) {
		if l := s.sides[i][0]; l >= 0 {
			left.names[l] = s.names[i]
		}
		if r := s.sides[i][1]; r >= 0 {
			right.names[r] = s.names[i]
		}
	}
	if j.Alias == "" {
		for i := range s.names {
			if s.names[i] != "" {
				down(i)
			}
		}
	}
	parents = slices.Clip(parents)
	for i, name := range j.Using {
		if s.names[i] == "" {
			if s.own[i] != "" { // the alias of the join has a name for it
				name = s.own[i]
			}
			if s.names[i] = n.unique(name, s); n.strict {
				n.taken = append(n.taken, s.names[i])
			}
		}
		s.using, parents = append(s.using, s.names[i]), append(parents, s.names[i])
		down(i)
	}
	left.parents, right.parents = parents, parents
	n.push(j.Left, parents)
	n.push(j.Right, parents)
}

// settle names the remaining columns, and decides how each is printed.
func (n *naming) settle(f logical.FromItem) {
	s := n.p.shapes[f]
	j, ok := f.(*logical.Join)
	if !ok {
		aliased := n.aliased(f)
		for i, own := range s.own {
			if s.names[i] == "" {
				name := own
				if aliased(i) {
					name = s.bound[i]
				}
				s.names[i] = n.unique(name, s)
			}
			s.listed = s.listed || s.names[i] != own
		}
		n.prefix(f, s, n.p.alias[f])
		return
	}
	n.settle(j.Left)
	n.settle(j.Right)
	left, right := n.p.shapes[j.Left], n.p.shapes[j.Right]
	for _, later := range []bool{false, true} { // the columns that the query knew choose first
		for i := len(s.using); i < len(s.names); i++ {
			if (s.bound[i] == "") != later {
				continue
			}
			below := ""
			if l := s.sides[i][0]; l >= 0 {
				below = left.names[l]
			} else {
				below = right.names[s.sides[i][1]]
			}
			switch {
			case j.Alias == "":
				s.names[i] = below
			case s.names[i] == "" && s.own[i] != "":
				s.names[i] = n.unique(s.own[i], s)
			case s.names[i] == "":
				s.names[i] = n.unique(below, s)
			}
			s.listed = s.listed || s.names[i] != below
		}
	}
	if j.Alias == "" {
		for i, m := range j.Merged {
			if _, column := m.Expr.(*expr.Column); !column {
				n.p.merged[m.Expr], n.p.bareMerged[m.Expr] = n.p.ident(s.names[i]), s.names[i]
			}
		}
		return
	}
	n.hide(j, s)
}

// aliased returns a function that reports whether the query named a column.
func (n *naming) aliased(f logical.FromItem) func(int) bool {
	var cols []logical.Col
	switch t := f.(type) {
	case *logical.TableRef:
		cols = t.Cols
	case *logical.SubqueryRef:
		cols = t.Cols
	}
	return func(i int) bool { return i < len(cols) && cols[i].Aliased }
}

// prefix sets the qualified names of a source's columns.
func (n *naming) prefix(f logical.FromItem, s *shape, alias string) {
	put := func(id expr.ColumnID, name string) {
		n.p.bareNames[id], n.p.columns[id] = name, n.p.ident(name)
		if alias != "" {
			n.p.columns[id] = n.p.ident(alias) + "." + n.p.ident(name)
		}
	}
	for i, id := range s.ids {
		put(id, s.names[i])
	}
	switch t := f.(type) {
	case *logical.TableRef:
		for _, c := range t.Cols {
			if c.Number < 0 {
				put(c.ID, c.Name)
			}
		}
	case *logical.FunctionRef:
		for _, c := range t.Cols {
			if c.Hidden {
				put(c.ID, c.Name)
			}
		}
	}
}

// hide qualifies the columns under a join by its alias, except within the join itself.
func (n *naming) hide(j *logical.Join, s *shape) {
	within := &behind{map[expr.ColumnID]string{}, map[expr.Expr]string{}}
	n.p.behind[j] = within
	alias := n.p.ident(n.p.alias[j]) + "."
	put := func(id expr.ColumnID, name string) {
		if old, ok := n.p.columns[id]; ok {
			within.columns[id] = old
		}
		n.p.bareNames[id], n.p.columns[id] = name, alias+n.p.ident(name)
	}
	for i := len(j.Merged); i < len(s.ids); i++ {
		put(s.ids[i], s.names[i])
	}
	// Merged columns of joins below are values that this one passes on.
	outer := map[expr.ColumnID]string{}
	for i, id := range s.ids {
		outer[id] = s.names[i]
	}
	var pass func(f logical.FromItem)
	pass = func(f logical.FromItem) {
		x, ok := f.(*logical.Join)
		if !ok {
			return
		}
		pass(x.Left)
		pass(x.Right)
		for _, m := range x.Merged {
			name, ok := outer[m.ID]
			if !ok {
				continue
			}
			if c, column := m.Expr.(*expr.Column); column {
				put(c.ID, name)
				continue
			}
			if old, ok := n.p.merged[m.Expr]; ok {
				within.merged[m.Expr] = old
			}
			n.p.merged[m.Expr], n.p.bareMerged[m.Expr] = alias+n.p.ident(name), name
		}
	}
	pass(j)
}

// swap changes the names of columns to those within the join, or back.
func (b *behind) swap(p *printer) {
	for id, name := range b.columns {
		b.columns[id], p.columns[id] = p.columns[id], name
	}
	for e, name := range b.merged {
		b.merged[e], p.merged[e] = p.merged[e], name
	}
}

// unique finds a name that no other column of the item has, nor a merged one that it could be taken for: x, x_1, x_2 …
func (n *naming) unique(name string, s *shape) string {
	free := name
	for i := 1; slices.Contains(s.names, free) || slices.Contains(n.taken, free) || slices.Contains(s.parents, free); i++ {
		free = name + "_" + strconv.Itoa(i)
	}
	return free
}
