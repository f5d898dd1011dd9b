package procedure

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/pgerr"
	"datapunk/sql/parser"
	lang "datapunk/sql/plpgsql"
	"datapunk/types"
	"datapunk/types/vector"
)

// running is a statement that a frame has under way.
type running struct {
	Running
	text string // as the context of errors names it
}

func (r *running) where() string { return r.text }

// start begins a statement.
func (f *frame) start(p *prepared) (*running, error) {
	if p.context == "" {
		p.context = called(p.expr)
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
		return nil, f.within(p.expr, err)
	}
	return r, nil
}

// finish ends a statement, and says of an error where it came up.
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

// drive runs a statement to its end, or as far as rows are wanted: of those it gives up to limit
// (0: it is run for what it does). It returns the first row, with what the columns are.
func (f *frame) drive(r *running, limit int64) (first []*vector.Vector, columns []types.Field, n int64, err error) {
	columns = r.Columns()
	_, err = r.Fetch(limit, func(b *vector.Batch) error {
		if limit > 0 && first == nil && b.Rows() > 0 {
			for _, c := range b.Cols {
				first = append(first, vector.NewConst(c, b.Row(0)))
			}
		}
		return nil
	})
	if err == nil {
		n = r.Rows()
	}
	return first, columns, n, f.finish(r, err)
}

// wanted is how many rows show what INTO wants to know.
func wanted(into int, strict bool) int64 {
	switch {
	case into < 0:
		return 0
	case strict:
		return 2
	}
	return 1
}

// into puts the row that a statement gave into its target.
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
	} else if copies(node) {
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
	first, columns, n, err := f.drive(r, wanted(s.Into, strict || level != 0))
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
			e.Detail = f.shown(p)
		}
		f.session.Notice(e)
	}
	strict = strict || level == 'e' && n > 1
	err = f.into(s.Into, strict, first, columns, n, func() string { return f.shown(p) })
	if pgerr.Is(err, pgerr.TooManyRows) {
		pgerr.Of(err).Hint = tooMany().Hint
	}
	return err
}

func tooMany() *pgerr.Error {
	return pgerr.New(pgerr.TooManyRows, "query returned more than one row").WithHint("Make sure the query returns a single row, or use LIMIT 1.")
}

// copies tells COPY from or to the client.
func copies(n *pg.Node) bool {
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
	_, _, n, err := f.drive(r, 0)
	if err == nil {
		f.count = n
		f.found(n > 0)
	}
	return err
}

// shown lists a statement's variables with their values.
func (f *frame) shown(p *prepared) string {
	var parts []string
	for _, u := range p.uses {
		if u.part == nil { // else its variables are there too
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

// inText says of what dynamic SQL an error came.
func (f *frame) inText(text string, err error) error {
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
		if copies(node) {
			return noCopy()
		}
		if q := node.GetSelectStmt(); q != nil && parser.IntoClause(q) != nil {
			return pgerr.New(pgerr.FeatureNotSupported, "EXECUTE of SELECT ... INTO is not implemented").
				WithHint("You might want to use EXECUTE ... INTO or EXECUTE CREATE TABLE ... AS instead.")
		}
		r := &running{text: d.called()}
		f.query = r
		if r.Running, err = d.statements[i].Start(params); err != nil {
			f.query = nil
			return f.inText(d.text, err)
		}
		into := -1
		if i == len(d.list)-1 {
			into = s.Into
		}
		first, columns, n, err := f.drive(r, wanted(into, s.Strict))
		if err != nil {
			return err
		}
		f.count = n
		if into >= 0 {
			if err := f.into(into, s.Strict, first, columns, n, func() string { return f.given(params) }); err != nil {
				return err
			}
		}
	}
	return nil
}

// given lists the parameters of EXECUTE.
func (f *frame) given(params []*vector.Vector) string {
	var parts []string
	for i, v := range params {
		parts = append(parts, "$"+itoa(i+1)+" = "+f.quoted(v))
	}
	if parts == nil {
		return ""
	}
	return "parameters: " + strings.Join(parts, ", ")
}

// call runs CALL, whose results go to the variables that stand for them, and DO.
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
	first, columns, _, err := f.drive(r, wanted(-1+len(targets), false))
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

// outputs finds the variables that were given for the OUT parameters of a procedure.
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

// writable is the variable, or the field of a record, that an argument is; nil if it is none.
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
