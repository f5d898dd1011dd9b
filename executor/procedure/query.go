package procedure

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/pgerr"
	"datapunk/sql/eval"
	"datapunk/sql/parser"
	lang "datapunk/sql/plpgsql"
	"datapunk/types"
	"datapunk/types/vector"
)

// running is the SQL statement that a frame is executing.
type running struct {
	Running
	text string // error CONTEXT line
}

func (r *running) where() string { return r.text }

// start starts executing a prepared statement.
func (f *frame) start(p *prepared) (*running, error) {
	if p.context == "" {
		p.context = contextLine(p.expr)
	}
	r := &running{text: p.context}
	f.query = r
	var err error
	r.Running, err = p.statement.Start(nil)
	if p.retry(err) {
		r.Running, err = p.statement.Start(nil)
	}
	if err != nil {
		f.query = nil
		return nil, f.exprError(p.expr, err)
	}
	return r, nil
}

// finish closes a statement and adds it to the context of any error.
func (f *frame) finish(r *running, err error) error {
	err = r.Close(err)
	f.query = nil
	if err == nil {
		return nil
	}
	x := f.session.Error(err)
	x.Position = 0
	return x.WithWhere("%s", r.text)
}

// fetchFirst runs a statement until it has returned limit rows, then closes it. It returns the first row, the columns
// and the row count. If limit is 0, the statement runs to completion and its rows are discarded.
func (f *frame) fetchFirst(r *running, limit int64) (first []*vector.Vector, columns []types.Field, n int64, err error) {
	columns = r.Columns()
	x := &f.first
	if x.wanted, x.row = limit > 0, nil; x.receive == nil {
		x.receive = x.take
	}
	if _, err = r.Fetch(limit, x.receive); err == nil {
		n = r.Rows()
	}
	first = x.row
	return first, columns, n, f.finish(r, err)
}

// intoRow holds the row that fetchFirst returns, until its next call.
type intoRow struct {
	wanted  bool
	row     []*vector.Vector
	memory  eval.Registers
	receive func(*vector.Batch) error // take, bound once
}

func (x *intoRow) take(b *vector.Batch) error {
	if x.wanted && b.Rows() > 0 && len(b.Cols) > 0 {
		x.wanted, x.row = false, x.memory.Load(b.Cols, b.Row(0))
	}
	return nil
}

// intoLimit returns the number of rows to fetch for INTO: two if STRICT must detect a second row, 0 without INTO.
func intoLimit(into int, strict bool) int64 {
	switch {
	case into < 0:
		return 0
	case strict:
		return 2
	}
	return 1
}

// into assigns a statement's first row to INTO target n, enforcing STRICT.
func (f *frame) into(n int, strict bool, first []*vector.Vector, columns []types.Field, rows int64, detail func() string) error {
	if columns == nil {
		return pgerr.New(pgerr.SyntaxError, "INTO used with a command that cannot return data")
	}
	var e *pgerr.Error
	switch {
	case strict && first == nil:
		e = pgerr.New(pgerr.NoDataFound, "query returned no rows")
	case strict && rows > 1:
		e = pgerr.New(pgerr.TooManyRows, "query returned more than one row")
	default:
		return f.setRow(n, first, 0, columns)
	}
	if f.Strict {
		e.Detail = detail()
	}
	return e
}

func (f *frame) sql(s *lang.SQL) error {
	p, err := f.prepare(s.Query)
	if err != nil {
		return err
	}
	if node, _, err := s.Query.Parse(); err != nil || node.GetTransactionStmt() != nil {
		return pgerr.New(pgerr.FeatureNotSupported, "unsupported transaction command in PL/pgSQL")
	} else if isClientCopy(node) {
		return noCopy()
	}
	r, err := f.start(p)
	if err != nil {
		return err
	}
	kind := r.Kind()
	strict := s.Strict || kind == Changes
	level := byte(0)
	if s.Into >= 0 {
		level = f.extras().rows
	}
	first, columns, n, err := f.fetchFirst(r, intoLimit(s.Into, strict || level != 0))
	if err != nil {
		return err
	}
	if f.count = n; kind != Other {
		f.found(n > 0)
	}
	if s.Into < 0 {
		if columns != nil {
			return pgerr.New(pgerr.SyntaxError, "query has no destination for result data").WithHint("If you want to discard the results of a SELECT, use PERFORM instead.")
		}
		return nil
	}
	if !s.Strict && first == nil {
		strict = false
	}
	if level == 'w' && !strict && n > 1 {
		e := tooMany()
		e.Severity = "WARNING"
		if f.Strict {
			e.Detail = f.formatVariables(p)
		}
		f.session.Notice(e)
	}
	strict = strict || level == 'e' && n > 1
	err = f.into(s.Into, strict, first, columns, n, func() string { return f.formatVariables(p) })
	if pgerr.Is(err, pgerr.TooManyRows) {
		pgerr.Of(err).Hint = tooMany().Hint
	}
	return err
}

func tooMany() *pgerr.Error {
	return pgerr.New(pgerr.TooManyRows, "query returned more than one row").WithHint("Make sure the query returns a single row, or use LIMIT 1.")
}

// isClientCopy reports whether n is COPY FROM STDIN or COPY TO STDOUT.
func isClientCopy(n *pg.Node) bool {
	c := n.GetCopyStmt()
	return c != nil && c.Filename == ""
}

func noCopy() error {
	return pgerr.New(pgerr.FeatureNotSupported, "cannot COPY to/from client in PL/pgSQL")
}

func (f *frame) perform(s *lang.Perform) error {
	p, err := f.prepare(s.Query)
	if err != nil {
		return err
	}
	r, err := f.start(p)
	if err != nil {
		return err
	}
	_, _, n, err := f.fetchFirst(r, 0)
	if err == nil {
		f.count = n
		f.found(n > 0)
	}
	return err
}

// formatVariables formats a statement's variables and their values, for print_strict_params.
func (f *frame) formatVariables(p *prepared) string {
	var parts []string
	for _, u := range p.uses {
		if u.part == nil { // the variables of an array access are listed separately
			u.mentions = 1
			env := f.evalEnv(1)
			f.fillParams([]use{u}, &env)
			parts = append(parts, f.Data[u.datum].Name+" = "+f.quoted(env.Params[0]))
		}
	}
	if parts == nil {
		return ""
	}
	return "parameters: " + strings.Join(parts, ", ")
}

func (f *frame) quoted(v *vector.Vector) string {
	if v.Null(0) {
		return "NULL"
	}
	text, _ := f.print(v)
	return "'" + strings.ReplaceAll(text, "'", "''") + "'"
}

// dynamicError adds the text of a dynamic statement to an error's context.
func (f *frame) dynamicError(text string, err error) error {
	x := f.session.Error(err)
	if x.Position > 0 {
		x.InternalPosition, x.InternalQuery, x.Position = x.Position, text, 0
		return x
	}
	return x.WithWhere("SQL statement \"%s\"", text)
}

func (f *frame) execute(s *lang.Execute) error {
	d, params, err := f.dynamic(s.Query, s.Using)
	if err != nil {
		return err
	}
	f.count = 0
	for i := range d.list {
		node := d.list[i].Node
		if node.GetTransactionStmt() != nil {
			return pgerr.New(pgerr.FeatureNotSupported, "EXECUTE of transaction commands is not implemented")
		}
		if isClientCopy(node) {
			return noCopy()
		}
		if q := node.GetSelectStmt(); q != nil && parser.IntoClause(q) != nil {
			return pgerr.New(pgerr.FeatureNotSupported, "EXECUTE of SELECT ... INTO is not implemented").
				WithHint("You might want to use EXECUTE ... INTO or EXECUTE CREATE TABLE ... AS instead.")
		}
		r := &running{text: d.contextLine()}
		f.query = r
		if r.Running, err = d.statements[i].Start(params); err != nil {
			f.query = nil
			return f.dynamicError(d.text, err)
		}
		into := -1
		if i == len(d.list)-1 {
			into = s.Into
		}
		first, columns, n, err := f.fetchFirst(r, intoLimit(into, s.Strict))
		if err != nil {
			return err
		}
		f.count = n
		if into >= 0 {
			if err := f.into(into, s.Strict, first, columns, n, func() string { return f.formatParams(params) }); err != nil {
				return err
			}
		}
	}
	return nil
}

// formatParams formats the parameters of EXECUTE, for print_strict_params.
func (f *frame) formatParams(params []*vector.Vector) string {
	var parts []string
	for i, v := range params {
		parts = append(parts, "$"+itoa(i+1)+" = "+f.quoted(v))
	}
	if parts == nil {
		return ""
	}
	return "parameters: " + strings.Join(parts, ", ")
}

// call executes CALL or DO, and assigns a procedure's OUT parameters to the variables passed for them.
func (f *frame) call(s *lang.Call) error {
	p, err := f.prepare(s.Query)
	if err != nil {
		return err
	}
	r, err := f.start(p)
	if err != nil {
		return err
	}
	var targets []*lang.Datum
	if c, ok := r.Running.(Procedure); ok && r.Columns() != nil {
		if targets, err = f.outputs(s, c.Outputs()); err != nil {
			r.Close(err)
			f.query = nil
			return err
		}
	}
	first, columns, _, err := f.fetchFirst(r, intoLimit(-1+len(targets), false))
	for i, d := range targets {
		if err != nil || first == nil {
			break
		}
		if d.Kind == lang.Field {
			err = f.setField(d, first[i], 0, columns[i].Type, columns[i].Mod)
		} else {
			err = f.set(slices.Index(f.Data, d), first[i], 0, columns[i].Type, columns[i].Mod)
		}
	}
	return err
}

// outputs returns the variables passed for the OUT parameters of a procedure.
func (f *frame) outputs(s *lang.Call, out []Output) ([]*lang.Datum, error) {
	node, _, err := s.Query.Parse()
	if err != nil {
		return nil, err
	}
	var list []*lang.Datum
	args := node.GetCallStmt().GetFunccall().GetArgs()
	for _, o := range out {
		var at *pg.Node
		for i, a := range args {
			if n := a.GetNamedArgExpr(); n != nil && n.Name == o.Name {
				at = n.Arg
			} else if n == nil && i == o.Place {
				at = a
			}
		}
		d := f.writable(s.Query.Scope, at)
		if d == nil {
			return nil, pgerr.Newf(pgerr.SyntaxError, "procedure parameter \"%s\" is an output parameter but corresponding argument is not writable", o.Name)
		}
		list = append(list, d)
	}
	return list, nil
}

// writable returns the assignable variable or record field that arg names, or nil.
func (f *frame) writable(s *lang.Scope, arg *pg.Node) *lang.Datum {
	var parts []string
	for _, name := range arg.GetColumnRef().GetFields() {
		parts = append(parts, name.GetString_().GetSval())
	}
	if n := arg.GetParamRef(); n != nil {
		parts = []string{"$" + itoa(int(n.Number))}
	}
	if parts == nil {
		return nil
	}
	n, used := s.Find(parts, false)
	switch {
	case n < 0 || f.Data[n].Constant || len(parts)-used > 1:
		return nil
	case used == len(parts):
		return f.Data[n]
	}
	return &lang.Datum{Kind: lang.Field, Name: parts[used], Record: n}
}
