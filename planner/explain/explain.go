// Package explain prints plans like PostgreSQL's EXPLAIN, in all its formats, so that tools that read plans can read
// these (PostgreSQL manual, 14.1).
//
// Tree converts a plan into a tree of Nodes with PostgreSQL's node types and properties; projections and filters are
// merged into their inputs. Text and JSON print that tree, and YAML and XML are converted from the JSON form. Printing
// never modifies the plan.
package explain

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"datapunk/catalog/desc"
	"datapunk/internal/budget"
	"datapunk/internal/meter"
	"datapunk/internal/sliceutil"
	"datapunk/planner/estimate"
	"datapunk/planner/plan"
	"datapunk/sql/deparse"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// Options are the options of EXPLAIN.
type Options struct {
	Analyze, Verbose, Costs, Timing bool
	Buffers, WAL                    bool
	RowDecimals                     int // of actual row counts
	// Kept returns the partitions of an Append that remain after run-time pruning with the statement's parameter
	// values. If Kept is nil, all partitions are shown.
	Kept func(*plan.Append) []types.OID
	// Below returns the plan to print as the child of a FileScan, or nil. It is used if the scan's rows come from
	// another plan, such as the fragment of a distributed query. Below may be nil.
	Below func(*plan.FileScan) *Node
}

// Actual holds the measurements of a node, summed over all its runs.
type Actual struct {
	Loops   int64
	Rows    int64
	Startup time.Duration // time until the first row or the end
	Total   time.Duration
	Usage   budget.Usage
	Work    meter.Counts
	Workers int // the number of parallel workers
	// Filtered counts the rows that the node's filter or join filter has removed, and Rechecked those that failed the
	// recheck of its index conditions.
	Filtered, Rechecked int64
}

// Property is one line about a node, such as a condition or a key.
type Property struct {
	Name string
	// Value is what the JSON form prints: a string, a list of strings or a number.
	Value any
	// text is the value as EXPLAIN's text format prints it, after the name. A property with an empty text appears only
	// in JSON, and one with an empty Name only in the text format.
	text string
}

// Node is one node of the printed tree.
type Node struct {
	Type     string // the start of the text form, such as "Seq Scan on t"
	Fields   []Property
	Props    []Property
	Est      plan.Estimate
	Actual   *Actual
	Relation string // "Parent Relationship" in the JSON form
	Label    string // the line above the node in the text form, such as "CTE w" or "SubPlan 1"
	Children []*Node

	filtered int64 // the rows that its Filter has removed
}

// Names supplies the names of catalog objects.
type Names interface {
	deparse.Names
	Schema(*desc.Relation) string
}

type builder struct {
	names         Names
	options       Options
	actual        map[plan.Node]*Actual
	columns       map[expr.ColumnID]string
	qualify       bool // qualify columns by their table
	p             *plan.Plan
	subplans      map[*expr.Subquery]string
	found         []*expr.Subquery                 // the subqueries in the expressions of the current node
	bitmapParents map[*plan.Scan]*logical.TableRef // Scan.Parent of the heap scan above each bitmap index scan
	aliases       map[plan.Node]string             // the unique name of each relation
	walk          plan.Node                        // the walk that withFallback is printing
}

// Tree builds the printed tree of a plan. actual is nil unless the plan was run.
func Tree(p *plan.Plan, names Names, o Options, actual map[plan.Node]*Actual) *Node {
	m := &builder{names: names, options: o, actual: actual, columns: map[expr.ColumnID]string{}, p: p,
		subplans: map[*expr.Subquery]string{}, bitmapParents: map[*plan.Scan]*logical.TableRef{}}
	relations := 0
	count := func(n plan.Node) {
		switch n := n.(type) {
		case *plan.Scan:
			if !n.KeysOnly {
				relations++
			}
			plan.Walk(n.Bitmap, func(found plan.Node) {
				if b, ok := found.(*plan.Scan); ok && n.Parent != nil {
					m.bitmapParents[b] = n.Parent
				}
			})
		case *plan.SystemScan, *plan.FunctionScan, *plan.FileScan, *plan.ForeignScan, *plan.CTEScan:
			relations++
		}
	}
	plan.Walk(p.Root, count)
	for _, s := range p.Subplans {
		plan.Walk(s.Root, count)
	}
	for _, c := range p.CTEs {
		plan.Walk(c.Root, count)
	}
	m.qualify = relations > 1 || o.Verbose
	m.aliases = aliases(p)
	var ctes []*Node
	for _, c := range p.CTEs {
		n := m.node(c.Root)
		n.Label, n.Relation = "CTE "+c.Name, "InitPlan"
		ctes = append(ctes, n)
	}
	root := m.node(p.Root)
	root.Children = append(ctes, root.Children...)
	return root
}

func (m *builder) ident(name string) string { return m.names.Format().Quoting().Ident(name) }

func (m *builder) text(e expr.Expr) string {
	return deparse.ShowPlanned(e, m.columns, func(s *expr.Subquery) string {
		name, ok := m.subplans[s]
		if !ok {
			name = fmt.Sprintf("SubPlan %d", len(m.subplans)+1)
			m.subplans[s] = name
			m.found = append(m.found, s)
		}
		if p := m.p.Subplans[s]; p != nil && p.Set != nil && (p.Set.After == 0 || m.ran(p.Set.Root)) {
			return "hashed " + name
		}
		return name
	}, m.names)
}

func (m *builder) texts(list []expr.Expr) []string {
	return sliceutil.Map(list, m.text)
}

// tableFunction describes a scan of XMLTABLE or JSON_TABLE.
func (m *builder) tableFunction(n *Node, x *plan.FunctionScan, name string) {
	n.Type = "Table Function Scan on " + m.ident(name)
	if x.Alias != name {
		n.Type += " " + m.ident(x.Alias)
	}
	n.field("Node Type", "Table Function Scan")
	n.field("Table Function Name", name)
	n.field("Alias", x.Alias)
	if m.options.Verbose {
		n.add("Table Function Call", m.text(x.Calls[0].Expr))
	}
	if len(x.Filter) > 0 {
		n.add("Filter", m.conds(x.Filter))
	}
}

// functionScan describes a scan of functions in FROM. The heading names the function, unless there are several or the
// call has been replaced by another expression; it then shows only the alias.
func (m *builder) functionScan(n *Node, x *plan.FunctionScan) {
	if c, ok := x.Calls[0].Expr.(*expr.Call); ok && c.Func.OID == 0 { // a transition table
		n.Type = "Named Tuplestore Scan"
		n.field("Node Type", n.Type)
		n.field("Tuplestore Name", c.Func.Name)
		n.field("Alias", x.Alias)
		if len(x.Filter) > 0 {
			n.add("Filter", m.conds(x.Filter))
		}
		return
	}
	n.Type = "Function Scan on "
	n.field("Node Type", "Function Scan")
	calls := make([]string, len(x.Calls))
	if m.options.Verbose {
		for i, c := range x.Calls {
			calls[i] = m.text(c.Expr)
		}
	}
	name := ""
	if c, ok := x.Calls[0].Expr.(*expr.Call); ok && len(calls) == 1 {
		name = c.Func.Name
		if m.options.Verbose {
			schema := m.names.Schema(&desc.Relation{Schema: c.Func.Schema})
			n.Type += m.ident(schema) + "."
			n.field("Schema", schema)
		}
		n.Type += m.ident(name)
		n.field("Function Name", name)
	}
	if x.Alias != name {
		n.Type = strings.TrimSuffix(n.Type, " ") + " " + m.ident(x.Alias)
	}
	n.field("Alias", x.Alias)
	if m.options.Verbose {
		n.add("Function Call", strings.Join(calls, ", "))
	}
	if len(x.Filter) > 0 {
		n.add("Filter", m.conds(x.Filter))
	}
}

// conds prints predicates as one conjunction.
func (m *builder) conds(list []expr.Expr) string { return m.text(expr.Conjoin(list)) }

func (n *Node) add(name string, value string) {
	if value != "" {
		n.Props = append(n.Props, Property{Name: name, Value: value, text: value})
	}
}

// addFilter adds a condition to the node's "Filter" property. It joins it to an existing one with AND, since a second
// property of that name would be a duplicate key in JSON.
func (n *Node) addFilter(cond string) {
	i := slices.IndexFunc(n.Props, func(p Property) bool { return p.Name == "Filter" })
	if i < 0 || cond == "" {
		n.add("Filter", cond)
		return
	}
	both := "(" + n.Props[i].text + " AND " + cond + ")"
	n.Props[i].Value, n.Props[i].text = both, both
}

func (n *Node) list(name string, values []string) {
	if len(values) > 0 {
		n.Props = append(n.Props, Property{Name: name, Value: values, text: strings.Join(values, ", ")})
	}
}

func (n *Node) field(name, value string) {
	n.Fields = append(n.Fields, Property{Name: name, Value: value})
}

func (m *builder) relation(cols []plan.Column, alias string) {
	for _, c := range cols {
		name := m.ident(c.Name)
		if c.Name == "row mark" {
			name = "ctid"
		}
		if m.qualify && alias != "" {
			name = m.ident(alias) + "." + name
		}
		m.columns[c.ID] = name
	}
}

// node builds the printed node of an operator. Projections and filters are merged into their input.
func (m *builder) node(p plan.Node) *Node {
	if f := m.p.LimitFallbacks[p]; f != nil && p != m.walk && m.ran(f.Sorted) {
		return m.withFallback(f)
	}
	switch x := p.(type) {
	case *plan.Project:
		if !x.Sets {
			in := m.node(x.Input)
			in.includeWork(m.actual[x])
			m.computed(x.Out, x.Exprs)
			in.Est.Width = plan.Width(x.Out)
			m.output(in, x.Out)
			in.Children = append(in.Children, m.subnodes()...)
			return in
		}
	case *plan.BitmapOp:
		if len(x.List) == 1 {
			return m.node(x.List[0])
		}
	case *plan.Filter:
		if x.OneTime {
			break
		}
		in := m.node(x.Input)
		in.includeWork(m.actual[x])
		in.addFilter(m.conds(x.Conds))
		in.Children = append(in.Children, m.subnodes()...)
		in.Est.Rows, in.Est.Total = x.Est.Rows, x.Est.Total
		if passed := m.actual[x]; passed != nil && in.Actual != nil {
			in.countFiltered(max(in.Actual.Rows-passed.Rows, 0))
			kept := *in.Actual
			kept.Rows = passed.Rows
			in.Actual = &kept
		}
		return in
	}
	n := &Node{Est: *p.Estimate(), Actual: m.actual[p]}
	n.Est.Width = plan.Width(p.Output())
	if m.actual != nil && n.Actual == nil {
		n.Actual = &Actual{}
	}
	for i, in := range m.inputs(p) {
		c := m.node(in)
		c.Relation = [...]string{"Outer", "Inner"}[min(i, 1)]
		n.Children = append(n.Children, c)
	}
	m.describe(n, p)
	n.countRemoved(p)
	if n.Actual != nil && n.Actual.Loops > 0 && n.Actual.Usage.Kind != budget.HashJoin {
		n.usage(n.Actual.Usage)
	}
	if n.Actual != nil && n.Actual.Workers > 0 {
		workers := Property{Name: "Workers Launched", Value: n.Actual.Workers}
		if m.options.Timing { // TIMING OFF asks for output that is the same in each run
			workers.text = strconv.Itoa(int(n.Actual.Workers))
		}
		n.Props = append(n.Props, workers)
	}
	m.output(n, p.Output())
	n.Children = append(n.Children, m.subnodes()...)
	return n
}

// output sets the Output line of VERBOSE. A projection replaces that of its input.
func (m *builder) output(n *Node, columns []plan.Column) {
	if !m.options.Verbose {
		return
	}
	if len(n.Props) > 0 && n.Props[0].Name == "Output" {
		n.Props = n.Props[1:]
	}
	if len(columns) == 0 {
		return
	}
	out := sliceutil.Map(columns, func(c plan.Column) string { return m.columns[c.ID] })
	n.Props = append([]Property{{Name: "Output", Value: out, text: strings.Join(out, ", ")}}, n.Props...)
}

// subnodes builds the printed nodes for the subqueries that have appeared, as "SubPlan n", in expressions printed since
// the last call. The caller attaches them to the current node as children.
func (m *builder) subnodes() []*Node {
	var out []*Node
	for len(m.found) > 0 {
		s := m.found[0]
		m.found = m.found[1:]
		if p := m.p.Subplans[s]; p != nil {
			later := m.found
			m.found = nil
			add := func(root plan.Node, label string) {
				n := m.node(root)
				n.Label, n.Relation = label, "SubPlan"
				out = append(out, n)
			}
			switch { // the hash table of a correlated subquery is filled by a plan of its own
			case len(p.Outer) == 0 || p.Set == nil || !m.ran(p.Set.Root):
				add(p.Root, m.subplans[s])
			case m.ran(p.Root):
				add(p.Root, m.subplans[s])
				add(p.Set.Root, m.subplans[s]+" (hashed)")
			default:
				add(p.Set.Root, m.subplans[s])
			}
			m.found = append(m.found, later...)
		}
	}
	return out
}

// ran reports whether EXPLAIN ANALYZE has run a node.
func (m *builder) ran(n plan.Node) bool { return m.actual[n] != nil && m.actual[n].Loops > 0 }

// computed records how to print the output columns of a projection: as the text of the expressions that compute them.
func (m *builder) computed(cols []plan.Column, exprs []expr.Expr) {
	for i, e := range exprs {
		if e != nil && i < len(cols) {
			if _, known := m.columns[cols[i].ID]; !known {
				m.columns[cols[i].ID] = m.text(e)
			}
		}
	}
}

func (m *builder) describe(n *Node, p plan.Node) {
	switch x := p.(type) {
	case *plan.Filter:
		n.Type = "Result"
		n.add("One-Time Filter", m.conds(x.Conds))
	case *plan.Result:
		n.Type = "Result"
		m.computed(x.Out, x.Exprs)
	case *plan.Values:
		if len(x.Rows) == 0 { // a predicate that is never true
			n.Type = "Result"
			n.add("One-Time Filter", "false")
			break
		}
		n.Type = "Values Scan on \"*VALUES*\""
		n.field("Node Type", "Values Scan")
		n.field("Alias", "*VALUES*")
		m.relation(x.Out, "*VALUES*")
	case *plan.Scan:
		m.scan(n, x)
	case *plan.BitmapOp:
		n.Type = "BitmapOr"
		if x.All {
			n.Type = "BitmapAnd"
		}
	case *plan.SystemScan:
		m.relation(x.Out, m.alias(x, x.Alias))
		m.on(n, "Seq Scan", x.Table, m.alias(x, x.Alias))
		if len(x.Filter) > 0 {
			n.add("Filter", m.conds(x.Filter))
		}
	case *plan.Source:
		n.Type = "Foreign Scan"
	case *plan.FunctionScan:
		m.relation(x.Out, m.alias(x, x.Alias))
		if name, _ := expr.TableFunction(x.Calls[0].Expr); name != "" {
			m.tableFunction(n, x, name)
			break
		}
		m.functionScan(n, x)
	case *plan.ForeignScan:
		m.foreignScan(n, x)
	case *plan.FileScan:
		m.relation(x.Out, m.alias(x, x.Alias))
		m.fileScan(n, x)
	case *plan.CTEScan:
		m.relation(x.Out, m.alias(x, x.Alias))
		n.Type = "CTE Scan on " + m.ident(x.CTE.Name)
		if x.Alias != x.CTE.Name {
			n.Type += " " + m.ident(x.Alias)
		}
		n.field("Node Type", "CTE Scan")
		n.field("CTE Name", x.CTE.Name)
		n.field("Alias", x.Alias)
	case *plan.WorkTable:
		m.relation(x.Out, m.alias(x, x.Alias))
		n.Type = "WorkTable Scan on " + m.ident(x.Alias)
		n.field("Node Type", "WorkTable Scan")
	case *plan.Project:
		n.Type = "ProjectSet"
		m.computed(x.Out, x.Exprs)
	case *plan.Limit:
		n.Type = "Limit"
	case *plan.Memoize:
		if len(x.Keys) == 0 {
			n.Type = "Materialize"
			break
		}
		n.Type = "Memoize"
		list := sliceutil.Map(x.Keys, m.text)
		n.add("Cache Key", strings.Join(list, ", "))
		n.add("Cache Mode", "binary")
	case *plan.Nearest:
		n.Type = "Nearest First"
	case *plan.Sample:
		n.Type = "Sample"
		method := "bernoulli"
		if x.System {
			method = "system"
		} else if x.Method != "" {
			method = x.Method
		}
		text := method + " (" + m.text(x.Size) + ")"
		if x.Seed != nil {
			text += " REPEATABLE (" + m.text(x.Seed) + ")"
		}
		n.add("Sampling", text)
	case *plan.Sort:
		n.Type = "Sort"
		n.list("Sort Key", m.sortKeys(x.Keys))
		if x.Presorted > 0 {
			n.Type = "Incremental Sort"
			n.list("Presorted Key", m.sortKeys(x.Keys[:x.Presorted]))
		}
	case *plan.Unique:
		n.Type = "Unique"
	case *plan.Aggregate:
		m.aggregate(n, x)
	case *plan.Window:
		n.Type = "WindowAgg"
		for i, c := range x.Calls {
			if at := len(x.Out) - len(x.Calls) + i; at >= 0 {
				args := strings.Join(m.texts(c.Args), ", ")
				if c.Func.Agg != nil && len(c.Args) == 0 {
					args = "*"
				}
				m.columns[x.Out[at].ID] = c.Func.Name + "(" + args + ") OVER (?)"
			}
		}
	case *plan.Join:
		m.join(n, x)
	case *plan.AsOf:
		m.asOf(n, x)
	case *plan.Append:
		if n.Type = "Append"; x.Order != nil && !x.Apart {
			n.Type = "Merge Append"
		}
		if m.inheritNames(x.Out, x.List[0]); x.Family {
			m.nameByParent(x)
		}
		n.removed(len(x.List) - len(n.Children))
	case *plan.SetOp:
		word := [...]string{logical.Union: "Union", logical.Intersect: "Intersect", logical.Except: "Except"}[x.Kind]
		if x.All {
			word += " All"
		}
		n.Type = "HashSetOp " + word
		n.field("Node Type", "SetOp")
		n.field("Strategy", "Hashed")
		n.field("Command", word)
		m.inheritNames(x.Out, x.Left)
	case *plan.Distinct:
		n.Type = "HashAggregate"
		n.field("Node Type", "Aggregate")
		n.field("Strategy", "Hashed")
		n.field("Partial Mode", "Simple")
		m.inheritNames(x.Out, x.Input)
		keys := sliceutil.Map(x.Input.Output(), func(c plan.Column) string { return m.columns[c.ID] })
		n.list("Group Key", keys)
	case *plan.RecursiveUnion:
		n.Type = "Recursive Union"
		m.inheritNames(x.Out, x.Left)
	case *plan.LockRows:
		n.Type = "LockRows"
	case *plan.Insert:
		m.modify(n, "Insert", x.Change)
		m.computed(x.Out, x.Returning)
	case *plan.Update:
		m.modify(n, "Update", x.Change)
		m.childTargets(n, "Update", x.Input, x.Change)
		m.computed(x.Out, x.Returning)
	case *plan.Delete:
		m.modify(n, "Delete", x.Change)
		m.childTargets(n, "Delete", x.Input, x.Change)
		m.computed(x.Out, x.Returning)
	case *plan.InsteadOf:
		names := [...]string{logical.Insert: "Insert", logical.Update: "Update", logical.Delete: "Delete",
			logical.Merge: "Merge"}
		m.modify(n, names[x.Command], x.Change)
	case *plan.Merge:
		m.modify(n, "Merge", x.Change)
	default:
		n.Type = fmt.Sprintf("%T", p)
	}
	if len(n.Fields) == 0 {
		n.field("Node Type", n.Type)
	}
}

// nameByParent qualifies the columns of an Append over an inheritance tree by the parent's alias.
func (m *builder) nameByParent(a *plan.Append) {
	plan.Walk(a, func(n plan.Node) {
		if s, ok := n.(*plan.Scan); ok && s.Parent != nil {
			m.relation(s.Out, s.Parent.Alias)
			m.paths(s, s.Parent.Alias)
		}
		if s, ok := n.(*plan.ForeignScan); ok && s.Parent != nil {
			m.relation(s.Out, s.Parent.Alias)
		}
	})
}

// childTargets lists the tables that a modification of an inheritance tree may write to.
func (m *builder) childTargets(n *Node, operation string, in plan.Node, c *logical.Change) {
	if len(c.Table.Relation.Children) == 0 || c.Table.Only {
		return
	}
	plan.Walk(in, func(p plan.Node) {
		if s, ok := p.(*plan.Scan); ok && s.Parent == c.Table {
			line := operation + " on " + m.ident(s.Table.Name)
			if s.Alias != s.Table.Name {
				line += " " + m.ident(s.Alias)
			}
			n.Props = append(n.Props, Property{text: line})
		}
	})
}

// inheritNames gives columns the names of the input's columns at the same positions.
func (m *builder) inheritNames(cols []plan.Column, in plan.Node) {
	for i, c := range in.Output() {
		if i < len(cols) {
			m.columns[cols[i].ID] = m.columns[c.ID]
		}
	}
}

// on sets the heading of a node that scans or modifies a relation, such as "Seq Scan on t x", and the corresponding
// JSON fields.
func (m *builder) on(n *Node, kind string, relation *desc.Relation, alias string) {
	n.Type = kind + " on "
	n.field("Node Type", strings.SplitN(kind, " using ", 2)[0])
	n.field("Relation Name", relation.Name)
	if m.options.Verbose {
		schema := m.names.Schema(relation)
		n.Type += m.ident(schema) + "."
		n.field("Schema", schema)
	}
	n.Type += m.ident(relation.Name)
	if alias != relation.Name && alias != "" {
		n.Type += " " + m.ident(alias)
	}
	n.field("Alias", alias)
}

func (m *builder) scan(n *Node, x *plan.Scan) {
	own, of, alias := x.Out, x.Parent, m.alias(x, x.Alias)
	if of == nil {
		of = m.bitmapParents[x]
	}
	// Index conditions may reference columns that the scan does not output, so collect names for those too.
	for _, c := range append(slices.Clip(x.IndexConds), x.Ranking) {
		expr.Walk(c, func(e expr.Expr) bool {
			if c, ok := e.(*expr.Column); ok && (m.columns[c.ID] == "" ||
				of != nil && slices.ContainsFunc(of.Cols, func(own logical.Col) bool { return own.ID == c.ID })) {
				own = append(own[:len(own):len(own)], plan.Column{ID: c.ID, Name: c.Name})
			}
			return true
		})
	}
	// As in PostgreSQL, the scan's own conditions print its columns without the table alias, unless VERBOSE is set. The
	// nodes above it print them with the alias.
	m.relation(own, alias)
	paths := m.paths(x, alias)
	if !m.options.Verbose {
		several := m.qualify
		m.qualify = false
		m.relation(own, "")
		paths = m.paths(x, "")
		m.qualify = several
		defer m.paths(x, alias)
		defer m.relation(own, alias)
	}
	switch {
	case x.Bitmap != nil:
		m.on(n, "Bitmap Heap Scan", x.Table, alias)
		n.add("Recheck Cond", m.conds(x.IndexConds))
	case x.KeysOnly:
		n.Type = "Bitmap Index Scan on " + m.ident(x.Index.Name)
		n.field("Node Type", "Bitmap Index Scan")
		n.field("Index Name", x.Index.Name)
		n.add("Index Cond", m.conds(x.IndexConds))
		return
	case x.Cursor != "":
		m.on(n, "Tid Scan", x.Table, alias)
		n.add("TID Cond", "CURRENT OF "+m.ident(x.Cursor))
	case x.Index == nil:
		m.on(n, "Seq Scan", x.Table, alias)
		summaries := sliceutil.Map(x.Summaries, func(index *desc.Relation) string { return m.ident(index.Name) })
		n.list("BRIN Indexes", summaries)
	case x.Index == plan.TIDIndex:
		kind := "Tid Scan"
		if x.Low != nil || x.High != nil {
			kind = "Tid Range Scan"
		}
		m.on(n, kind, x.Table, alias)
		n.add("TID Cond", m.conds(x.IndexConds))
	default:
		kind := "Index Scan"
		if x.IndexOnly && x.Index.OID != x.Table.Primary {
			kind = "Index Only Scan"
		}
		direction := "Forward"
		spelled := kind
		if x.Reverse {
			direction, spelled = "Backward", kind+" Backward"
		}
		m.on(n, spelled+" using "+m.ident(x.Index.Name), x.Table, alias)
		n.Fields[0].Value = kind
		n.Fields = slices.Insert(n.Fields, 1, Property{Name: "Scan Direction", Value: direction},
			Property{Name: "Index Name", Value: x.Index.Name})
		if len(x.IndexConds) > 0 {
			n.add("Index Cond", m.conds(x.IndexConds))
		}
		if x.Ranking != nil {
			n.add("Order By", m.conds([]expr.Expr{x.Ranking}))
		}
	}
	if filter := x.ResidualFilter(); len(filter) > 0 {
		n.add("Filter", m.conds(filter))
	}
	if x.FirstPerGroup != nil {
		n.list("First Row Per", m.sortKeys(x.FirstPerGroup.Groups))
	}
	n.list("Path Columns", paths)
}

func (m *builder) sortKeys(keys []plan.SortKey) []string {
	var out []string
	for _, k := range keys {
		text := m.text(k.Expr)
		if c, ok := k.Expr.(*expr.Cast); ok && c.Form == expr.AsSQL { // COLLATE is printed without parentheses
			text = strings.TrimSuffix(strings.TrimPrefix(text, "("), ")")
		}
		switch {
		case k.Desc && !k.NullsFirst:
			text += " DESC NULLS LAST"
		case k.Desc:
			text += " DESC"
		case k.NullsFirst:
			text += " NULLS FIRST"
		}
		out = append(out, text)
	}
	return out
}

func (m *builder) aggregate(n *Node, x *plan.Aggregate) {
	n.Type = "Aggregate"
	strategy := "Plain"
	switch {
	case x.Sets != nil:
		n.Type, strategy = "MixedAggregate", "Mixed"
	case len(x.Sorted) > 0:
		n.Type, strategy = "GroupAggregate", "Sorted"
	case len(x.Keys) > 0:
		n.Type, strategy = "HashAggregate", "Hashed"
	}
	n.field("Node Type", "Aggregate")
	n.field("Strategy", strategy)
	n.field("Partial Mode", "Simple")
	keys := m.texts(x.Keys)
	n.list("Group Key", keys)
	for i, c := range x.Out {
		switch extra, call := i-len(x.Keys), i-len(x.Keys)-len(x.Dependent); {
		case extra < 0:
			m.columns[c.ID] = keys[i]
		case call < 0:
			m.columns[c.ID] = m.text(x.Dependent[extra])
		case call < len(x.Calls):
			m.columns[c.ID] = m.text(x.Calls[call])
		}
	}
}

func (m *builder) join(n *Node, x *plan.Join) {
	kind := [...]string{logical.Inner: "", logical.Left: " Left", logical.Right: " Right", logical.Full: " Full",
		logical.Semi: " Semi", logical.Anti: " Anti",
		logical.RightSemi: " Right Semi", logical.RightAnti: " Right Anti"}[x.Kind]
	keys := func() string {
		if x.NullsEqual {
			return "((" + strings.Join(m.texts(x.LeftKeys), ", ") + ") IS NOT DISTINCT FROM (" +
				strings.Join(m.texts(x.RightKeys), ", ") + "))"
		}
		var list []expr.Expr
		for i := range x.LeftKeys {
			call := *x.Equals[i]
			call.Args = []expr.Expr{x.LeftKeys[i], x.RightKeys[i]}
			list = append(list, &call)
		}
		return m.conds(list)
	}
	method := "Nested Loop"
	switch x.Method {
	case plan.HashJoin:
		method = "Hash"
		inner := n.Children[1]
		hash := &Node{Type: "Hash", Est: inner.Est, Relation: "Inner", Children: []*Node{inner}}
		hash.field("Node Type", "Hash")
		inner.Relation = "Outer"
		if inner.Actual != nil {
			hash.Actual = new(*inner.Actual)
			if n.Actual != nil && n.Actual.Loops > 0 {
				hash.usage(n.Actual.Usage)
			}
		}
		n.Children[1] = hash
	case plan.MergeJoin:
		method = "Merge"
	}
	n.Type = method + kind
	if x.Method != plan.NestLoop || kind != "" {
		n.Type += " Join"
	}
	word := map[plan.JoinMethod]string{plan.HashJoin: "Hash Join", plan.MergeJoin: "Merge Join",
		plan.NestLoop: "Nested Loop"}[x.Method]
	n.field("Node Type", word)
	if kind == "" {
		n.field("Join Type", "Inner")
	} else {
		n.field("Join Type", kind[1:])
	}
	on := x.On
	switch x.Method {
	case plan.HashJoin:
		if len(x.LeftKeys) > 0 {
			n.add("Hash Cond", keys())
			break
		}
		label, used := "Hash Cond", []expr.Expr(nil)
		for _, k := range x.Search.NullSafe {
			used = append(used, k.Cond)
		}
		if x.Search.Or != nil {
			used = append(used, x.Search.Or)
		} else if used == nil {
			for _, c := range x.Search.Ranges {
				label, used = "Range Cond", append(used, c.Cond)
			}
		}
		if used != nil {
			n.add(label, m.conds(used))
			on = slices.DeleteFunc(slices.Clone(on), func(c expr.Expr) bool { return slices.Contains(used, c) })
		}
	case plan.MergeJoin:
		n.add("Merge Cond", keys())
	}
	if len(on) > 0 {
		n.add("Join Filter", m.conds(on))
	}
}

func (m *builder) asOf(n *Node, x *plan.AsOf) {
	kind := "Inner"
	if n.Type = "As-Of Join"; x.Kind == logical.Left {
		n.Type, kind = "As-Of Left Join", "Left"
	}
	n.field("Node Type", "As-Of Join")
	n.field("Join Type", kind)
	var conds []expr.Expr
	for i, c := range x.Compares {
		call := *c
		if call.Args = []expr.Expr{x.RightKeys[i], x.LeftKeys[i]}; i == len(x.Compares)-1 &&
			(estimate.Operator(c)[0] == '>') != x.After {
			slices.Reverse(call.Args)
		}
		conds = append(conds, &call)
	}
	n.add("Merge Cond", m.conds(conds))
	if len(x.On) > 0 {
		n.add("Join Filter", m.conds(x.On))
	}
}

func (m *builder) modify(n *Node, operation string, c *logical.Change) {
	m.on(n, operation, c.Table.Relation, c.Table.Alias)
	n.Fields[0].Value = "ModifyTable"
	n.Fields = slices.Insert(n.Fields, 1, Property{Name: "Operation", Value: operation})
	for i, version := range c.Versions {
		if version != nil {
			for _, col := range version.Cols {
				m.columns[col.ID] = m.ident(c.VersionName(i)) + "." + m.ident(col.Name)
			}
		}
	}
	if len(c.Returning) == 0 {
		n.Est.Rows, n.Est.Width = 0, 0
	}
	if k := c.Conflict; k != nil {
		resolution := "NOTHING"
		if k.Update {
			resolution = "UPDATE"
		}
		n.add("Conflict Resolution", resolution)
	}
}
