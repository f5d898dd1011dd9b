package tidy

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// flow records what is assigned to each variable, field, parameter and result of a program, regardless of order. A slice or map
// stands for its elements.
type flow struct {
	*program
	assigned map[types.Object][]value
	callees  map[*ast.CallExpr][]*types.Signature
	methods  map[string][]*types.Func
	decoded  map[types.Object]bool // fields with a tag, unless it says that they only get back what the server has stored
	names    map[*types.Signature]string
	captured map[token.Pos]bool // uses of an enclosing function's variables
	calls    []*ast.CallExpr
}

// value is an expression, or one of its results. The zero value is constant text.
type value struct {
	ast.Expr
	result int
	call   *ast.CallExpr // of which it is an argument, or nil
}

// unknown is the result of a value that cannot be followed, such as a map's keys or what a callee stores through a pointer.
const unknown = -1

func newFlow(p *program) *flow {
	f := &flow{program: p, assigned: map[types.Object][]value{}, callees: map[*ast.CallExpr][]*types.Signature{},
		methods: map[string][]*types.Func{}, decoded: map[types.Object]bool{}, names: map[*types.Signature]string{}, captured: map[token.Pos]bool{}}
	for _, file := range p.files {
		f.scan(file.Pos(), file, nil)
	}
	for changed := true; changed; { // a function that is passed on adds callees
		changed = false
		for _, call := range f.calls {
			f.functions(value{Expr: call.Fun}, map[types.Object]bool{}, func(callee *types.Signature) { changed = f.link(call, callee) || changed })
		}
		f.calls = slices.DeleteFunc(f.calls, func(call *ast.CallExpr) bool { _, static := f.object(call.Fun).(*types.Func); return static })
	}
	return f
}

// object returns the variable, field or function that an expression names or indexes.
func (f *flow) object(e ast.Expr) types.Object {
	switch e := ast.Unparen(e).(type) {
	case *ast.Ident:
		switch o := f.info.ObjectOf(e).(type) {
		case *types.Var:
			return o.Origin()
		case *types.Func:
			return o.Origin()
		default:
			return o
		}
	case *ast.SelectorExpr:
		return f.object(e.Sel)
	case *ast.IndexExpr:
		return f.object(e.X)
	case *ast.SliceExpr:
		return f.object(e.X)
	case *ast.StarExpr:
		return f.object(e.X)
	case *ast.UnaryExpr:
		return f.object(e.X)
	}
	return nil
}

// name returns the full name of a function, or "".
func (f *flow) name(e ast.Expr) string {
	switch o := f.object(e).(type) {
	case *types.Func:
		return o.FullName()
	case *types.Builtin:
		return o.Name()
	}
	return ""
}

func (f *flow) underlying(e ast.Expr) types.Type {
	t := f.info.TypeOf(e)
	if p, ok := t.(*types.Pointer); ok {
		t = p.Elem()
	}
	if t == nil {
		return nil
	}
	return t.Underlying()
}

func (f *flow) assign(to types.Object, v value) {
	if to != nil {
		f.assigned[to] = append(f.assigned[to], v)
	}
}

// nth returns the ith value of a list, which may be a single call.
func nth(list []ast.Expr, i int) value {
	switch len(list) {
	case 0:
		return value{}
	case 1:
		return value{Expr: list[0], result: i}
	}
	return value{Expr: list[i]}
}

func (f *flow) scan(start token.Pos, body ast.Node, results *types.Tuple) {
	ast.Inspect(body, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			if fn, ok := f.object(n.Name).(*types.Func); ok && n.Body != nil {
				if n.Recv != nil {
					f.methods[fn.Name()] = append(f.methods[fn.Name()], fn)
				}
				f.scan(n.Pos(), n.Body, fn.Signature().Results())
			}
			return false
		case *ast.FuncLit:
			if s, ok := f.underlying(n).(*types.Signature); ok {
				f.scan(n.Pos(), n.Body, s.Results())
			}
			return false
		case *ast.Ident:
			if o, ok := f.info.Uses[n].(*types.Var); ok && (o.Pos() < start || o.Pos() > body.End()) {
				f.captured[n.Pos()] = true
			}
		case *ast.ReturnStmt:
			for i := range results.Len() {
				f.assign(results.At(i), nth(n.Results, i))
			}
		case *ast.AssignStmt:
			for i, left := range n.Lhs {
				f.assign(f.object(left), nth(n.Rhs, i))
			}
		case *ast.ValueSpec:
			for i, name := range n.Names {
				f.assign(f.object(name), nth(n.Values, i))
			}
		case *ast.RangeStmt:
			if _, iterator := f.underlying(n.X).(*types.Signature); iterator {
				f.assign(f.object(n.Key), value{Expr: n.X})
			} else {
				f.assign(f.object(n.Key), value{Expr: n.Key, result: unknown})
			}
			f.assign(f.object(n.Value), value{Expr: n.X})
		case *ast.Field:
			for _, name := range n.Names {
				f.decoded[f.object(name)] = n.Tag != nil && !strings.Contains(n.Tag.Value, `sql:"generated"`)
			}
		case *ast.CompositeLit:
			s, _ := f.underlying(n).(*types.Struct)
			for i := 0; s != nil && i < len(n.Elts); i++ {
				if pair, ok := n.Elts[i].(*ast.KeyValueExpr); ok {
					f.assign(f.object(pair.Key), value{Expr: pair.Value})
				} else {
					f.assign(s.Field(i).Origin(), value{Expr: n.Elts[i]})
				}
			}
		case *ast.CallExpr:
			f.scanCall(n)
		}
		return true
	})
}

// isMap reports whether a call is that of a generic function which applies a function to each element of a list.
func (f *flow) isMap(call *ast.CallExpr) bool {
	if name := f.name(call.Fun); name == "datapunk/internal/sliceutil.Map" || name == "datapunk/internal/textutil.Commas" {
		return true
	}
	fn, ok := f.object(call.Fun).(*types.Func)
	if !ok || fn.Signature().TypeParams() == nil || len(call.Args) != 2 || !f.analyzed[fn.Pkg().Path()] {
		return false
	}
	_, list := f.underlying(call.Args[0]).(*types.Slice)
	each, ok := f.underlying(call.Args[1]).(*types.Signature)
	return list && ok && each.Params().Len() == 1 && each.Results().Len() == 1
}

// scanCall records a call, and what it writes to its arguments.
func (f *flow) scanCall(call *ast.CallExpr) {
	if f.isMap(call) { // as fn(list), so that its calls stay apart
		call.Fun, call.Args = call.Args[1], call.Args[:1]
	}
	f.calls = append(f.calls, call)
	switch name := f.name(call.Fun); {
	case strings.HasPrefix(name, "(*strings.Builder).Write"):
		f.assign(f.object(call.Fun.(*ast.SelectorExpr).X), value{Expr: call.Args[0]})
	case name == "datapunk/internal/textutil.Join": // as Join(fn(list), separator)
		call.Args = []ast.Expr{&ast.CallExpr{Fun: call.Args[2], Args: call.Args[:1]}, call.Args[1]}
	case name == "datapunk/internal/maputil.Put":
		f.assign(f.object(call.Args[0]), value{Expr: call.Args[2]})
	case strings.HasPrefix(name, "fmt.Fprint") || name == "copy":
		for _, arg := range call.Args[1:] {
			f.assign(f.object(call.Args[0]), value{Expr: arg})
		}
	default:
		for _, arg := range call.Args {
			if address, ok := arg.(*ast.UnaryExpr); ok && address.Op == token.AND {
				f.assign(f.object(arg), value{Expr: arg, result: unknown})
			}
		}
	}
}

// functions calls each for the functions that a value may be.
func (f *flow) functions(v value, seen map[types.Object]bool, each func(*types.Signature)) {
	follow := func(o types.Object) {
		if !seen[o] {
			seen[o] = true
			for _, v := range f.assigned[o] {
				f.functions(v, seen, each)
			}
		}
	}
	switch e := v.Expr.(type) {
	case *ast.FuncLit:
		if s, ok := f.underlying(e).(*types.Signature); ok {
			each(s)
		}
	case *ast.CompositeLit:
		for _, element := range e.Elts {
			f.functions(value{Expr: element}, seen, each)
		}
	case *ast.KeyValueExpr:
		f.functions(value{Expr: e.Value}, seen, each)
	case *ast.CallExpr:
		for _, callee := range f.callees[e] {
			follow(callee.Results().At(min(v.result, callee.Results().Len()-1)))
		}
	}
	switch o := f.object(v.Expr).(type) {
	case *types.Var:
		follow(o)
	case *types.Func:
		if f.names[o.Signature()] == "" {
			f.names[o.Signature()] = o.FullName()
		}
		each(o.Signature())
		if receiver := o.Signature().Recv(); receiver == nil || !types.IsInterface(receiver.Type()) {
			return
		}
		for _, m := range f.methods[o.Name()] {
			if m.Pkg() == o.Pkg() && types.Identical(m.Type(), o.Type()) {
				each(m.Signature())
			}
		}
	}
}

// link assigns a call's arguments to the parameters of a callee, and reports whether that is new.
func (f *flow) link(call *ast.CallExpr, callee *types.Signature) bool {
	if slices.Contains(f.callees[call], callee) {
		return false
	}
	f.callees[call] = append(f.callees[call], callee)
	count, last := len(call.Args), callee.Params().Len()-1
	if count == 1 {
		if tuple, ok := f.info.TypeOf(call.Args[0]).(*types.Tuple); ok {
			count = tuple.Len()
		}
	}
	for i := 0; i < count && last >= 0; i++ {
		v := nth(call.Args, i)
		v.call = call
		f.assign(callee.Params().At(min(i, last)), v)
	}
	if method, ok := call.Fun.(*ast.SelectorExpr); ok && callee.Recv() != nil {
		f.assign(callee.Recv(), value{Expr: method.X, call: call})
	}
	if callee.Variadic() {
		f.assign(callee.Params().At(last), value{})
	}
	return true
}
