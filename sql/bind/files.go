package bind

import (
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// Files resolves the table functions that read files. They are not in the catalog, since their columns depend on the files.
type Files interface {
	Reads(function string) bool
	// Arity returns how many positional arguments the table function of an extension takes. ok is false for other functions.
	Arity(function string) (least, most int, ok bool)
	// Find fills in the columns of the files. It fails for arguments whose values are not known yet. It returns the number of
	// trailing columns that are Hive partition keys which no option requested.
	Find(*expr.FileRows) (keys int, err error)
}

// functionFrom binds a call in FROM.
func (b *Binder) functionFrom(s *scope, node *pg.Node, coldefs []*pg.Node) (expr.Expr, error) {
	call := node.GetFuncCall()
	if !b.readsFiles(call) {
		return b.expr(s, node)
	}
	if !b.stored && b.LookupFunctions(Names(call.Funcname)[0]) != nil { // a user-defined function
		b.tried = call
		if e, err := b.expr(s, node); !pgerr.Is(err, pgerr.UndefinedFunction) {
			return e, err
		}
	}
	return b.fileRows(s, call, coldefs)
}

// readsFiles reports whether a call names a function that reads files.
func (b *Binder) readsFiles(call *pg.FuncCall) bool {
	return call != nil && b.Files != nil && len(call.Funcname) == 1 && b.Files.Reads(Names(call.Funcname)[0])
}

// misplaced returns the error for a call of a file function outside FROM, if no ordinary function has its name.
func (b *Binder) misplaced(call *pg.FuncCall, err error) error {
	if !pgerr.Is(err, pgerr.UndefinedFunction) || call == b.tried || !b.readsFiles(call) {
		return err
	}
	name, problem := Names(call.Funcname)[0], "reads files as a table, which stands in FROM"
	if _, _, ok := b.Files.Arity(name); ok {
		problem = "can only be called in FROM"
	}
	return b.Errorf(call.Location, pgerr.FeatureNotSupported, "function %s %s", name, problem).
		WithHint("Write SELECT … FROM %s(…).", name)
}

// fileRows binds a call that reads files: the files first, then options by name.
func (b *Binder) fileRows(s *scope, call *pg.FuncCall, coldefs []*pg.Node) (expr.Expr, error) {
	x := &expr.FileRows{Typing: expr.Of(types.Record), Function: Names(call.Funcname)[0]}
	view, own := strings.CutPrefix(x.Function, catalog.BuiltinName+".")
	args := call.Args
	least, most, positional := b.Files.Arity(x.Function)
	if positional {
		if err := b.positionalArguments(s, x, call, least, most); err != nil {
			return nil, err
		}
		args = nil
	}
	if !positional && (len(args) == 0) != own || call.AggOrder != nil || call.AggFilter != nil || call.AggDistinct || call.AggStar || call.Over != nil || call.FuncVariadic {
		return nil, b.Errorf(call.Location, pgerr.SyntaxError, "function %s takes a file, or an array of them, and options", x.Function)
	}
	for i, a := range args {
		named := a.GetNamedArgExpr()
		if named != nil {
			a = named.Arg
		}
		if (named == nil) != (i == 0) {
			e := b.Errorf(call.Location, pgerr.SyntaxError, "function %s takes a file, or an array of them, and options", x.Function)
			if i > 0 {
				e = b.Errorf(Location(a), pgerr.SyntaxError, "options of function %s have names", x.Function).WithHint("Write name => value, as in header => true.")
			}
			return nil, e
		}
		e, err := b.expr(s, a)
		if err == nil {
			e, err = b.ResolveUnknown(e)
		}
		if err != nil {
			return nil, err
		}
		if t := e.Type().Root(); i == 0 && t.Category != 'S' && !(t.IsArray() && t.Elem.Category == 'S') {
			return nil, b.Errorf(Location(a), pgerr.DatatypeMismatch, "argument of %s must be type %s, not type %s", x.Function, "text", b.FormatType(e.Type()))
		}
		if x.Args = append(x.Args, e); named != nil {
			if slices.Contains(x.Options, named.Name) {
				return nil, b.Errorf(named.Location, pgerr.SyntaxError, "option \"%s\" is there more than once", named.Name)
			}
			x.Options = append(x.Options, named.Name)
		}
	}
	seen := map[string]bool{}
	for _, d := range coldefs {
		c := d.GetColumnDef()
		col, err := b.definedColumn(c)
		if err != nil {
			return nil, err
		}
		if seen[c.Colname] {
			return nil, b.Errorf(c.Location, pgerr.DuplicateColumn, "column name \"%s\" specified more than once", c.Colname)
		}
		seen[c.Colname] = !b.stored
		x.Columns = append(x.Columns, types.Field{Name: c.Colname, Type: col.Type, Mod: col.Mod, Under: col.Collation})
	}
	if own {
		b.needBuiltinView(view)
		x.Columns = nil // use the view's columns, whatever the statement says
	}
	if x.Columns == nil {
		x.Found = true
		keys, err := b.Files.Find(x)
		if err != nil {
			return nil, b.At(err, call.Location)
		}
		for _, c := range x.Columns[len(x.Columns)-keys:] {
			b.hiveKeys = append(b.hiveKeys, c.Name)
		}
	}
	return x, nil
}
