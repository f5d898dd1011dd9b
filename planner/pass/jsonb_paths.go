package pass

import (
	"maps"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/jsonb"
)

// maxPaths limits the jsonb lookups that are pushed down from one node, since the scan has to keep a column reader open
// for each.
const maxPaths = 32

// pushPaths pushes jsonb lookups with constant keys (->, ->>, #> and #>>) down into columnar scans, which return the
// result as a column without building the whole document. The operators are strict and cannot fail, so they may move
// below filters and outer joins. A jsonb column that has no other use is then no longer read.
func (x *Context) pushPaths() {
	r := x.readOnly()
	if !r.documents || x.Columnar == nil {
		return
	}
	walkOnce(r.once, func(n plan.Node) {
		p := &pathPusher{Context: x, documents: columnSet{}}
		switch n := n.(type) {
		case *plan.Project:
			if p.start(n, n.Input) {
				n.Exprs = rewriteAll(n.Exprs, p.column)
				n.Input = p.push(n.Input, mentioned(n))
			}
		case *plan.Aggregate:
			if p.start(n, n.Input) {
				n.Keys, n.Dependent, n.Calls = rewriteAll(n.Keys, p.column), rewriteAll(n.Dependent, p.column), rewriteAll(n.Calls, p.column)
				n.Input = p.push(n.Input, mentioned(n))
			}
		case *plan.Scan:
			if p.start(n, n) {
				*n = *p.scan(*n, plan.ColumnSet(n))
			}
		}
	})
}

type columnSet = map[expr.ColumnID]bool

// pathPusher pushes jsonb lookups from one projection or aggregation down into the scans below it, and rewrites the
// nodes in between. It copies these nodes, since other plan trees may share them.
type pathPusher struct {
	*Context
	documents columnSet // the jsonb columns of these scans
	paths     []plan.Path
}

// scansDocuments reports whether a node is a plain sequential scan with a jsonb column.
func scansDocuments(node plan.Node) bool {
	n, ok := node.(*plan.Scan)
	return ok && n.Index == nil && n.Bitmap == nil && n.Cursor == "" && n.Paths == nil && n.Hidden == 0 &&
		len(n.Numbers) == len(n.Out) &&
		slices.ContainsFunc(n.Out, func(c plan.Column) bool { return c.T == types.JSONB }) &&
		slices.Min(n.Numbers) > 0 && !hasSubquery(n)
}

// hasSubquery reports whether a node's expressions contain a subquery. The subquery may reference a jsonb column, which
// must then stay available.
func hasSubquery(n plan.Node) (found bool) {
	plan.Expressions(n, func(e expr.Expr) { found = found || expr.HasSubquery(e) })
	return found
}

// transparent returns the inputs of a node into which jsonb lookups can be pushed, because the node passes their
// columns through unchanged. It returns nil for a node that blocks the pushdown.
func transparent(node plan.Node) []plan.Node {
	if hasSubquery(node) {
		return nil
	}
	switch n := node.(type) {
	case *plan.Filter, *plan.Sort, *plan.Limit:
		return n.Inputs()
	case *plan.Join:
		if n.Method == plan.NestLoop {
			return []plan.Node{n.Left}
		}
		return n.Inputs()
	case *plan.Append:
		if n.Family && n.Order == nil &&
			!slices.ContainsFunc(n.List, func(in plan.Node) bool { return !scansDocuments(in) }) {
			return n.List
		}
	}
	return nil
}

// start prepares the pushdown below node top. It finds the jsonb columns of the columnar scans that feed input, and
// collects the lookups in them that top and the nodes in between make. It reports whether there are any.
func (p *pathPusher) start(top, input plan.Node) bool {
	nodes := []plan.Node{top, input}
	for i := 1; i < len(nodes); i++ {
		if n, ok := nodes[i].(*plan.Scan); ok && scansDocuments(n) && p.Columnar(n.Table) {
			for _, c := range n.Out {
				p.documents[c.ID] = c.T == types.JSONB
			}
		}
		nodes = append(nodes, transparent(nodes[i])...)
	}
	if len(p.documents) == 0 || hasSubquery(top) {
		return false
	}
	for _, n := range nodes {
		plan.Expressions(n, func(e expr.Expr) {
			expr.RewriteDown(e, p.column)
			expr.Walk(e, p.keepLiterals)
		})
	}
	return p.paths != nil
}

// keepLiterals is a callback for expr.Walk. If the key of a jsonb lookup is a parameter, it records that the plan
// depends on its value. Auto-parameterization then leaves the key a literal, which the pushdown requires.
func (p *pathPusher) keepLiterals(e expr.Expr) bool {
	if call, ok := e.(*expr.Call); ok && isLookup(call) &&
		expr.Mentions(call.Args[0], func(id expr.ColumnID) bool { return p.documents[id] }) {
		p.DependsOn(call.Args[1])
	}
	return true
}

// push returns a copy of node in which jsonb lookups are replaced by columns that the scans below compute. above is the
// set of columns, including such lookup columns, that the node's ancestors use.
func (p *pathPusher) push(node plan.Node, above columnSet) plan.Node {
	if scansDocuments(node) {
		return p.scan(*node.(*plan.Scan), above)
	}
	if len(transparent(node)) == 0 {
		return node
	}
	used := maps.Clone(above)
	below := func(n, input plan.Node) plan.Node {
		maps.Copy(used, mentioned(n))
		return p.push(input, used)
	}
	unary := func(n plan.Node, u *plan.Unary) plan.Node {
		u.Input = below(n, u.Input)
		u.Out = u.Input.Output()
		return n
	}
	switch original := node.(type) {
	case *plan.Filter:
		n := *original
		n.Conds = rewriteAll(n.Conds, p.column)
		return unary(&n, &n.Unary)
	case *plan.Sort:
		n := *original
		n.Keys = slices.Clone(n.Keys)
		for i, key := range n.Keys {
			n.Keys[i].Expr = expr.RewriteDown(key.Expr, p.column)
		}
		return unary(&n, &n.Unary)
	case *plan.Limit:
		n := *original
		return unary(&n, &n.Unary)
	case *plan.Join:
		n := *original
		n.LeftKeys, n.RightKeys, n.On = rewriteAll(n.LeftKeys, p.column), rewriteAll(n.RightKeys, p.column), rewriteAll(n.On, p.column)
		for _, id := range n.Params {
			used[id] = true
		}
		if n.Left = below(&n, n.Left); n.Method != plan.NestLoop {
			n.Right = below(&n, n.Right)
		}
		n.Out = n.Columns()
		return &n
	case *plan.Append:
		n := *original
		n.List = slices.Clone(n.List)
		for i, input := range n.List {
			n.List[i] = p.push(input, above)
		}
		n.Out = n.List[0].Output()
		return &n
	}
	return node
}

// scan returns a copy of a scan that computes the needed jsonb lookups as extra columns. It outputs only the columns in
// above, which its ancestors use. Those that only its filter needs are hidden, and all others, such as a jsonb column
// that lookups have replaced, are dropped.
func (p *pathPusher) scan(n plan.Scan, above columnSet) *plan.Scan {
	n.Filter = rewriteAll(n.Filter, p.column)
	own, columns, numbers := mentioned(&n), slices.Clone(n.Out), slices.Clone(n.Numbers)
	for _, path := range p.paths {
		if at := plan.ColumnIndex(n.Out, path.Document.ID); at >= 0 && (above[path.ID] || own[path.ID]) {
			path.Number, path.Document = n.Numbers[at], n.Out[at]
			columns = append(columns, plan.Column{ID: path.ID, Typing: path.Expr.(*expr.Call).Typing})
			numbers, n.Paths = append(numbers, plan.FirstPath+int16(len(n.Paths))), append(n.Paths, path)
		}
	}
	n.Out, n.Numbers = nil, nil
	for i, c := range columns {
		if above[c.ID] {
			n.Out, n.Numbers = append(n.Out, c), append(n.Numbers, numbers[i])
		}
	}
	for i, c := range columns {
		if own[c.ID] && !above[c.ID] {
			n.Out, n.Numbers, n.Hidden = append(n.Out, c), append(n.Numbers, numbers[i]), n.Hidden+1
		}
	}
	return &n
}

// column returns the scan column that replaces e if e is a jsonb lookup that can be pushed down, and otherwise nil. It
// allocates that column the first time that it sees the lookup.
func (p *pathPusher) column(e expr.Expr) expr.Expr {
	document, keys := matchPath(e)
	if document == nil || len(keys) == 0 || !p.documents[document.ID] {
		return nil
	}
	at := slices.IndexFunc(p.paths, func(path plan.Path) bool { return expr.Equal(path.Expr, e) })
	if at < 0 {
		if at = len(p.paths); at == maxPaths {
			return nil
		}
		p.paths = append(p.paths, plan.Path{Keys: keys, Text: e.Type() != types.JSONB, ID: p.NewColumn(), Expr: e,
			Document: plan.Column{ID: document.ID}})
	}
	return &expr.Column{Typing: e.(*expr.Call).Typing, ID: p.paths[at].ID}
}

// matchPath matches a chain of jsonb lookups with constant object keys, such as doc -> 'a' ->> 'b', and returns the
// column and the keys. document is nil for other expressions.
func matchPath(e expr.Expr) (document *expr.Column, keys []string) {
	switch e := e.(type) {
	case *expr.Column:
		return e, nil
	case *expr.Call:
		if last := lookupKeys(e); last != nil {
			document, keys = matchPath(e.Args[0])
			return document, append(keys, last...)
		}
	}
	return nil, nil
}

func isLookup(call *expr.Call) bool {
	switch call.Func.Name {
	case "jsonb_object_field", "jsonb_object_field_text", "jsonb_extract_path", "jsonb_extract_path_text":
		return call.Func.OID < desc.FirstUser && len(call.Args) == 2
	}
	return false
}

// lookupKeys returns the constant object keys that one jsonb operator looks up, or nil. It also returns nil if a step
// of a #> path looks like a number, since that could be an array index.
func lookupKeys(call *expr.Call) (keys []string) {
	if !isLookup(call) {
		return nil
	}
	c, ok := call.Args[1].(*expr.Const)
	if !ok || c.Value.Null(0) {
		return nil
	}
	switch call.Func.Name {
	case "jsonb_object_field", "jsonb_object_field_text":
		return []string{c.Value.String(0)}
	case "jsonb_extract_path", "jsonb_extract_path_text":
		if !c.T.IsArray() {
			return nil
		}
		steps, _, err := array.Texts(c.Value, 0)
		if err != nil || slices.Contains(steps, nil) {
			return nil
		}
		for _, step := range steps {
			if _, index := jsonb.PathIndex(*step); index {
				return nil
			}
			keys = append(keys, *step)
		}
	}
	return keys
}
