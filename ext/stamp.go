package ext

import (
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Stamp is a trigger's function that writes a value to a column of each new row. The trigger's one argument names the column.
type Stamp struct {
	Name string
	// Events are those that it may be fired for.
	Events []string
	// Types are those that the column may have, and TypeNames how a message calls them.
	Types     []*types.Type
	TypeNames string
	// Text is the value as the column's type reads it.
	Text func(*function.Env) string
}

// Kernel makes the function.
func (s Stamp) Kernel() function.Impl { return Trigger(s.fire) }

func (s Stamp) fire(env *function.Env, f *function.Firing) ([]*vector.Vector, error) {
	wrong := func(format string, args ...any) ([]*vector.Vector, error) {
		return nil, pgerr.Newf(pgerr.InternalError, s.Name+format, args...)
	}
	switch {
	case !f.ForRow:
		return wrong(": must be fired for row")
	case !f.Before:
		return wrong(": must be fired before event")
	case !slices.Contains(s.Events, f.Event):
		return wrong(": cannot process %s events", f.Event)
	case len(f.Args) != 1:
		return wrong(" (%s): A single argument was expected", f.Table)
	}
	at := slices.Index(f.Columns, f.Args[0])
	if at < 0 || f.Args[0] == "" {
		return nil, pgerr.Newf(pgerr.TriggeredActionException, "\"%s\" has no attribute \"%s\"", f.Table, f.Args[0])
	}
	t := f.New[at].Type
	if !slices.Contains(s.Types, t) {
		return nil, pgerr.Newf(pgerr.TriggeredActionException, "attribute \"%s\" of \"%s\" must be type %s", f.Args[0], f.Table, s.TypeNames)
	}
	row := slices.Clone(f.New)
	row[at] = vector.New(t, 1)
	return row, format.ParseText(env.Format, t, -1, s.Text(env), row[at], 0)
}
