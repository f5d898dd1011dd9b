package tidy

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"datapunk/internal/testsize"
)

// sqlRunners are the types whose parameters named sql, and fields named SQL, are run by the server.
var sqlRunners = map[string][]string{
	"datapunk/ext":          {"Session", "Conn", "ClientConn", "Query"},
	"datapunk/sql/function": {"Runner"},
}

// quoters return safe SQL for any argument. Those of types/format quote only where necessary, for text that is also shown.
var quoters = regexp.MustCompile(`^\(datapunk/types/safesql\.SQL\)\.String$|^datapunk/types/format\.Quote(Ident|Literal)$|^\(datapunk/types/format\.Quoting\)\.Ident$|` +
	`^strconv\.(Itoa|Format)`)

// combiners return safe SQL if their arguments are safe.
var combiners = regexp.MustCompile(`^(append|cmp\.Or|fmt\.Sprintf?|slices\.\w+|maps\.(Values|Clone)|` +
	`datapunk/internal/(sliceutil\.(Filter|Find|First|AppendUnique|Reversed)|textutil\.(When|Join|Clause))|` +
	`strings\.(Join|Repeat|To(Upper|Lower)|Trim\w*|Cut\w*|Fields|Split|Replace(All)?))$`)

// accessors read data, so a finding is reported at their call.
var accessors = regexp.MustCompile(`^\(datapunk/ext\.Row\)|^datapunk/ext\.TextOf$`)

// sqlChecker follows SQL back to its sources.
type sqlChecker struct {
	*flow
	seen   map[*types.Var]bool
	unsafe map[string]string // the trail of each finding
	trail  []token.Pos       // from the statement to the current expression
	// A function's result is followed only into the arguments of the calls that lead to SQL, since it may serve other purposes too.
	returned map[*types.Var]bool
	entered  map[*ast.CallExpr]bool
	changed  bool
}

// unsafeSQL returns the expressions that reach a runner and are neither constant nor built by package safesql.
func unsafeSQL(paths []string) (found []string) {
	c := &sqlChecker{newFlow(loadProgram(paths)), map[*types.Var]bool{}, map[string]string{}, nil, map[*types.Var]bool{}, map[*ast.CallExpr]bool{}, false}
	for pkg, names := range sqlRunners {
		for _, name := range names {
			var inputs []*types.Var
			switch t := c.packages[pkg].Scope().Lookup(name).Type().Underlying().(type) {
			case *types.Struct:
				inputs = slices.Collect(t.Fields())
			case *types.Interface:
				for m := range t.Methods() {
					inputs = slices.AppendSeq(inputs, m.Signature().Params().Variables())
				}
			}
			for _, v := range inputs {
				if strings.EqualFold(v.Name(), "sql") {
					c.variable(v, false)
				}
			}
		}
	}
	for c.changed { // calls that were entered later supply further arguments
		c.changed = false
		for v := range c.returned {
			c.assignments(v, true)
		}
	}
	for _, place := range slices.Sorted(maps.Keys(c.unsafe)) {
		found = append(found, place+" (by way of "+c.unsafe[place]+")")
	}
	return found
}

func (c *sqlChecker) report(e ast.Expr) {
	at := c.fset.Position(e.Pos())
	var lines []string
	for _, pos := range slices.Backward(c.trail) {
		p := c.fset.Position(pos)
		lines = append(lines, fmt.Sprint(path.Base(p.Filename), ":", p.Line))
	}
	c.unsafe[fmt.Sprintf("%s:%d: %s", strings.TrimPrefix(at.Filename, root+"/"), at.Line, types.ExprString(e))] = strings.Join(slices.Compact(lines), " ")
}

// variable checks a variable once. returning is set if it reaches SQL through the result of its function.
func (c *sqlChecker) variable(o *types.Var, returning bool) {
	seen := c.seen
	if returning = returning && !o.IsField(); returning {
		seen = c.returned
	}
	if !seen[o] {
		seen[o] = true
		c.assignments(o, returning)
	}
}

func (c *sqlChecker) assignments(o *types.Var, returning bool) {
	for _, v := range c.assigned[o] {
		if v.call == nil || !returning {
			c.value(v, returning)
		} else if outer, ok := c.entered[v.call]; ok {
			c.value(v, outer)
		}
	}
}

func (c *sqlChecker) all(list []ast.Expr, returning bool) {
	for _, e := range list {
		c.value(value{Expr: e}, returning)
	}
}

func (c *sqlChecker) value(v value, returning bool) {
	if t := c.info.Types[v.Expr]; v.Expr == nil || t.Value != nil || t.IsNil() || harmless(t.Type) {
		return
	}
	c.trail = append(c.trail, v.Pos())
	defer func() { c.trail = c.trail[:len(c.trail)-1] }()
	if v.result == unknown {
		c.report(v.Expr)
		return
	}
	switch e := ast.Unparen(v.Expr).(type) {
	case *ast.BinaryExpr:
		c.all([]ast.Expr{e.X, e.Y}, returning)
	case *ast.CompositeLit:
		c.all(e.Elts, returning)
	case *ast.KeyValueExpr:
		c.value(value{Expr: e.Value}, returning)
	case *ast.IndexExpr:
		c.value(value{Expr: e.X}, returning)
	case *ast.SliceExpr:
		c.value(value{Expr: e.X}, returning)
	case *ast.CallExpr:
		c.call(e, v.result, returning)
	default:
		if o, ok := c.object(e).(*types.Var); ok && c.analyzed[o.Pkg().Path()] && c.assigned[o] != nil && !c.decoded[o] {
			c.variable(o, returning && !c.captured[e.Pos()])
		} else {
			c.report(e)
		}
	}
}

func (c *sqlChecker) call(e *ast.CallExpr, result int, returning bool) {
	name := c.name(e.Fun)
	switch {
	case name == "make":
		return
	case name == "(*strings.Builder).String":
		c.value(value{Expr: e.Fun.(*ast.SelectorExpr).X}, returning)
		return
	case combiners.MatchString(name) || c.info.Types[e.Fun].IsType():
		c.all(e.Args, returning)
		return
	case c.callees[e] == nil || accessors.MatchString(name):
		c.report(e)
		return
	}
	if before, ok := c.entered[e]; !ok || before && !returning {
		c.entered[e], c.changed = returning, true
	}
	for _, callee := range c.callees[e] {
		o := callee.Results().At(min(result, callee.Results().Len()-1))
		switch implemented := callee.Recv() != nil && types.IsInterface(callee.Recv().Type()) && len(c.callees[e]) > 1; {
		case implemented || quoters.MatchString(c.names[callee]):
		case c.assigned[o] == nil:
			c.report(e)
		default:
			c.variable(o, true)
		}
	}
}

// harmless reports whether no value of a type prints as unsafe SQL.
func harmless(t types.Type) bool {
	if t == nil {
		return false
	}
	if _, predicate := t.Underlying().(*types.Signature); predicate {
		return true
	}
	basic, ok := t.Underlying().(*types.Basic)
	return ok && basic.Info()&(types.IsNumeric|types.IsBoolean) != 0 || t.String() == "datapunk/types/safesql.SQL"
}

// TestSQLIsBuiltSafely checks that names and values reach the server's SQL only through package safesql.
func TestSQLIsBuiltSafely(t *testing.T) {
	testsize.Slow(t)
	if testing.Short() {
		t.Skip("make check")
	}
	const examples = "internal/tidy/testdata/unsafesql/examples.go"
	packages := map[string]bool{"datapunk/executor/table": true, "datapunk/executor/backfill": true} // they write parts of foreign key queries
	sources(t, func(file, text string) {
		if !strings.HasSuffix(file, "_test.go") && (strings.HasPrefix(file, "ext/") || strings.HasPrefix(file, "feature/") || strings.Contains(text, `"datapunk/ext"`) || strings.Contains(text, "Runner.")) {
			packages["datapunk/"+path.Dir(file)] = true
		}
	})
	found := unsafeSQL(slices.Sorted(maps.Keys(packages)))
	text, err := os.ReadFile(path.Join(root, examples))
	if err != nil {
		t.Fatal(err)
	}
	for i, line := range strings.Split(string(text), "\n") {
		if before := len(found); strings.HasSuffix(line, "// unsafe") {
			if found = slices.DeleteFunc(found, func(f string) bool { return strings.HasPrefix(f, fmt.Sprintf("%s:%d:", examples, i+1)) }); len(found) == before {
				t.Errorf("the rule misses %s", line)
			}
		}
	}
	for _, f := range found {
		t.Errorf("%s reaches SQL: pass it as a parameter, or through package safesql", f)
	}
}
