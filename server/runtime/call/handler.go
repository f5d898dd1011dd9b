package call

import (
	"datapunk/catalog/desc"
	"datapunk/executor/procedure"
	"datapunk/executor/spill"
	"datapunk/ext/language"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// hasHandler reports whether a routine is in the language of an extension.
func hasHandler(f *function.Func) bool { return f.Language >= desc.FirstUser }

func errEventTrigger() error {
	return pgerr.Unsupported("an event trigger in the language of an extension")
}

func (s *Stack) handler(f *function.Func) (language.Handler, error) {
	snapshot, err := s.session.Catalog()
	if err != nil {
		return nil, err
	}
	return language.Of(snapshot, f)
}

func (s *Stack) validate(f *function.Func) error {
	if f.Return == types.EventTrigger {
		return errEventTrigger()
	}
	h, err := s.handler(f)
	if err != nil {
		return err
	}
	return h.Validate(s.session, f)
}

// inHandler marks statements as nested. Handlers add their own context lines to errors.
type inHandler struct{}

func (inHandler) Where() string { return "" }

func (s *Stack) fireHandler(f *function.Func, t *procedure.Trigger) ([]*vector.Vector, error) {
	h, err := s.handler(f)
	if err != nil {
		return nil, err
	}
	s.Enter(inHandler{})
	defer s.Leave()
	return h.Fire(s.session, f, t)
}

func (s *Stack) runHandler(call *language.Call) error {
	h, err := s.handler(call.Func)
	if err != nil {
		return err
	}
	s.Enter(inHandler{})
	defer s.Leave()
	return h.Call(s.session, call)
}

// handlerCall builds the description of a call. The caller sets Emit.
func (s *Stack) handlerCall(c *function.Call, args []*vector.Vector, i int) (*language.Call, error) {
	columns := bind.RoutineFor(c).Columns
	switch {
	case c.Return == types.Trigger || c.Return == types.EventTrigger:
		return nil, pgerr.New(pgerr.FeatureNotSupported, "trigger functions can only be called as triggers")
	case columns == nil && c.Return == types.Record:
		return nil, pgerr.New(pgerr.FeatureNotSupported, "function returning record called in context that cannot accept type record")
	case columns == nil:
		return &language.Call{Func: c.Func, Args: args, Row: i, Columns: []types.Field{{Type: c.Return, Mod: -1}}}, nil
	}
	for k, column := range columns {
		if !column.Type.Polymorphic() {
			continue
		}
		b, err := s.session.Binder("")
		if err == nil {
			columns[k].Type, err = b.Resolve(c.Func.Args, c.Args, column.Type)
		}
		if err != nil {
			return nil, err
		}
	}
	return &language.Call{Func: c.Func, Args: args, Row: i, Columns: columns, Composite: true}, nil
}

// setComposite stores a composite result, and checks it if its type is a domain.
func (s *Stack) setComposite(t *types.Type, columns []types.Field, row []*vector.Vector, out *vector.Vector, i int) error {
	out.SetBytes(i, function.NewRowEncoder(t, columns).Encode(row, 0))
	if t.Kind == types.Domain {
		return format.CheckDomain(s.session.Env().Format, t, out, i)
	}
	return nil
}

func (s *Stack) callHandler(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	call, err := s.handlerCall(c, args, i)
	if err != nil {
		return err
	}
	out.Nulls.Clear(i)
	emitted := false
	call.Emit = func(row []*vector.Vector) error {
		if emitted = true; call.Composite {
			return s.setComposite(c.Return, call.Columns, row, out, i)
		}
		out.Set(i, row[0], 0)
		return nil
	}
	if err := s.runHandler(call); err != nil || emitted || c.Return == types.VoidType {
		return err
	}
	if c.Func.Kind == function.Procedure {
		return pgerr.New(pgerr.NullValueNotAllowed, "procedure returned null record")
	}
	return format.SetNull(s.session.Env().Format, c.Return, out, i)
}

func (s *Stack) handlerRows(caller Caller, c *function.Call, args []*vector.Vector) (function.Rows, error) {
	call, err := s.handlerCall(c, args, 0)
	if err != nil {
		return nil, err
	}
	columns := sliceutil.Map(call.Columns, func(f types.Field) *types.Type { return f.Type })
	kept, first := caller.Space().NewRows(spill.Kept, columns), []int32{0}
	caller.AtEnd(c, kept.Close)
	call.Emit = func(row []*vector.Vector) error {
		if call.Composite && c.Return.Kind == types.Domain {
			if err := s.setComposite(c.Return, call.Columns, row, vector.New(c.Return, 1), 0); err != nil {
				return err
			}
		}
		return kept.Add(row, first)
	}
	if err := s.runHandler(call); err != nil {
		return nil, err
	}
	if err := kept.Finish(); err != nil {
		return nil, err
	}
	return &setRows{kept.Scan()}, nil
}
