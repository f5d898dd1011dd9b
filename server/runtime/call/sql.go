package call

import (
	"fmt"
	"slices"

	"datapunk/executor/spill"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// body is a SQL function prepared for particular argument types and one user. All calls in a session share it, including
// recursive ones.
type body struct {
	*bind.Routine
	user       types.OID
	statements []Part
	encoder    function.RowEncoder
	free       [][]*vector.Vector
}

// callBody runs an SQL function. Its result is the first row of its last statement, or null.
func (s *Stack) callBody(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	b, err := s.body(c)
	if err != nil {
		return err
	}
	params := b.arguments(args, i)
	defer func() { b.free = append(b.free, params) }()
	out.SetNull(i)
	at := s.enter(b)
	defer s.Leave()
	q, err := s.start(b, at, params)
	if q == nil || err != nil {
		return err
	}
	defer q.Close()
	limit, found := int64(1), false
	if q.Writes() || b.Return == types.VoidType {
		limit = 0
	}
	err = q.Run(limit, func(batch *vector.Batch) error {
		if !found && batch.Rows() > 0 && b.Return != types.VoidType {
			found = true
			b.put(out, i, batch, batch.Row(0))
		}
		return nil
	})
	return s.in(b, len(b.statements), err)
}

// put writes a row of the last statement as the function's result.
func (b *body) put(out *vector.Vector, i int, batch *vector.Batch, row int) {
	out.Nulls.Clear(i)
	if b.Columns == nil && b.Return != types.Record || b.whole(batch.Cols) {
		out.Set(i, batch.Cols[0], row)
		return
	}
	out.SetBytes(i, b.encoder.Encode(batch.Cols, row))
}

// whole reports whether a single output column is the entire composite result.
func (b *body) whole(cols []*vector.Vector) bool {
	if len(cols) != 1 || b.Func.Kind == function.Procedure {
		return false
	}
	t := cols[0].Type
	return t == b.Return || t == types.Record && len(b.Columns) != 1 || b.Return != types.Record && t.Kind == types.Composite && len(b.Columns) != 1
}

// body returns the cached body for a call, or parses it.
func (s *Stack) body(c *function.Call) (*body, error) {
	user := s.session.User()
	if b, ok := c.State.(*body); ok && b.Func == c.Func && b.user == user {
		return b, nil
	}
	list := s.bodies[c.Func.OID]
	at := slices.IndexFunc(list, func(b *body) bool {
		return b.Func == c.Func && b.user == user && b.Return == c.Return && slices.Equal(b.Args, c.Args) && b.Collation == c.InputCollation() && c.Columns == nil
	})
	if at >= 0 {
		c.State = list[at]
		return list[at], nil
	}
	b := &body{Routine: bind.RoutineFor(c), user: user}
	parsed, err := bind.Body(c.Func, !setting.StandardConformingStrings.In(s.session))
	if err != nil {
		return nil, s.in(b, 0, err)
	}
	for i := range parsed {
		each := *b.Routine
		each.Last = i == len(parsed)-1
		b.statements = append(b.statements, s.session.Part(&each, &parsed[i]))
	}
	list = slices.DeleteFunc(list, func(b *body) bool { return b.Func != c.Func }) // drop the bodies of earlier versions
	if c.State = b; c.Columns == nil {
		s.bodies[c.Func.OID] = append(list, b)
	}
	return b, nil
}

// arguments returns row i of a call's arguments as statement parameters.
func (b *body) arguments(args []*vector.Vector, i int) []*vector.Vector {
	var params []*vector.Vector
	if n := len(b.free); n > 0 {
		params, b.free = b.free[n-1], b.free[:n-1]
	} else {
		params = make([]*vector.Vector, len(args))
		for k := range args {
			params[k] = new(vector.Vector)
		}
	}
	for k, a := range args {
		params[k].Init(b.Args[k], 1)
		params[k].Const = true
		params[k].Set(0, a, i)
	}
	return params
}

// inBody is the position in a SQL function, for the context of notices.
type inBody struct {
	name      string
	statement int
}

func (p *inBody) Where() string {
	return fmt.Sprintf("SQL function \"%s\" statement %d", p.name, p.statement)
}

// enter pushes a function's context line. The caller must call Leave.
func (s *Stack) enter(b *body) *inBody {
	at := &inBody{b.Func.Name, len(b.statements)}
	s.Enter(at)
	return at
}

// start runs all statements but the last, which it opens if it is a query.
func (s *Stack) start(b *body, at *inBody, params []*vector.Vector) (Query, error) {
	for i, p := range b.statements {
		at.statement = i + 1
		q, err := p.Start(params)
		if err != nil {
			if pgerr.Is(err, pgerr.FeatureNotSupported) {
				i = -1 // PostgreSQL checks all statements before it runs one
			}
			return nil, s.in(b, i+1, err)
		}
		if q == nil {
			continue
		}
		if i == len(b.statements)-1 {
			if b.Return == types.Record {
				b.encoder = function.NewRowEncoder(b.Return, b.resultFields(q))
			}
			return q, nil
		}
		err = q.Run(0, func(*vector.Batch) error { return nil })
		q.Close()
		if err != nil {
			return nil, s.in(b, i+1, err)
		}
	}
	return nil, nil
}

// resultFields returns the columns of the last statement, with the names and collations that the function declares, if any.
func (b *body) resultFields(q Query) []types.Field {
	fields := slices.Clone(q.Fields())
	for k := range min(len(fields), len(b.Columns)) {
		fields[k].Name, fields[k].Under = b.Columns[k].Name, b.Columns[k].Under
	}
	return fields
}

// in adds the function and the number of the failing statement to an error's context. Number 0 means no particular statement.
func (s *Stack) in(b *body, statement int, err error) error {
	if err == nil {
		return nil
	}
	e := s.session.Error(err)
	if e.Position > 0 {
		e.InternalPosition, e.InternalQuery, e.Position = e.Position, b.Func.Source, 0
	}
	if statement == 0 {
		return e.WithWhere("SQL function \"%s\" during startup", b.Func.Name)
	}
	return e.WithWhere("SQL function \"%s\" statement %d", b.Func.Name, statement)
}

// rows is the set that an SQL function returns.
type rows struct {
	*body
	typeOf func(types.OID) *types.Type
	next   func(limit int, out func(*vector.Batch) error) error
}

// bodyRows starts a set-returning SQL function. Its last statement is evaluated lazily, unless it writes or the function runs
// under another role or other settings.
func (s *Stack) bodyRows(caller Caller, c *function.Call, args []*vector.Vector) (function.Rows, error) {
	b, err := s.body(c)
	if err != nil {
		return nil, err
	}
	at := s.enter(b)
	defer s.Leave()
	q, err := s.start(b, at, b.arguments(args, 0))
	if q == nil || err != nil {
		return nil, err
	}
	set := &rows{body: b, typeOf: s.session.Env().Format.Names.TypeByOID}
	void := b.Return == types.VoidType // a void function returns no rows, whatever the statement does
	if !q.Writes() && !c.Func.Definer && c.Func.Config == nil && !s.confined && !void {
		caller.AtEnd(c, q.Close)
		set.next = func(limit int, out func(*vector.Batch) error) error {
			s.enter(b)
			defer s.Leave()
			_, err := q.Fetch(int64(limit), out)
			return s.in(b, len(b.statements), err)
		}
		return set, nil
	}
	defer q.Close()
	kept := caller.Space().NewRows(spill.Kept, q.Types())
	caller.AtEnd(c, kept.Close)
	err = q.Run(0, func(b *vector.Batch) error {
		if void {
			return nil
		}
		return kept.Add(b.Cols, b.Selection(nil))
	})
	if err == nil {
		err = kept.Finish()
	}
	scan := kept.Scan()
	set.next = func(limit int, out func(*vector.Batch) error) error {
		b, err := scan.Next(limit)
		if b == nil || err != nil {
			return err
		}
		return out(b)
	}
	return set, s.in(b, len(b.statements), err)
}

// Next gives the next rows: one column each, or those of a composite result.
func (r *rows) Next(out []*vector.Vector, max int) (n int, err error) {
	err = r.next(max, func(b *vector.Batch) error {
		for k := range b.Rows() {
			row := b.Row(k)
			if len(out) == 1 && r.Columns == nil && r.Return == types.Record && !r.whole(b.Cols) {
				out[0].SetBytes(n, r.encoder.Encode(b.Cols, row))
			} else if len(out) > 1 && r.whole(b.Cols) || len(out) == 1 && r.Columns != nil && len(r.Columns) == 1 && r.whole(b.Cols) && b.Cols[0].Type != r.Columns[0].Type {
				if err := function.SpreadRow(out, n, b.Cols[0], row, r.typeOf); err != nil {
					return err
				}
			} else {
				for i, v := range out {
					v.Set(n, b.Cols[i], row)
				}
			}
			n++
		}
		return nil
	})
	return n, err
}
