// Package language lets an extension provide a procedural language.
//
// The language has the extension's name, and exists in the databases that have the extension. It is untrusted: only superusers
// create routines in it. The server checks privileges, applies SECURITY DEFINER and SET, limits recursion, and spills result sets.
package language

import (
	"datapunk/catalog"
	"datapunk/catalog/system"
	"datapunk/executor/procedure"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// Handler implements a language. Its methods are called on the session's goroutine.
type Handler interface {
	// Validate checks a new routine, unless check_function_bodies is off.
	Validate(s procedure.Session, f *function.Func) error
	// Call runs a function, a procedure, or a DO block, which is a procedure without an OID.
	Call(s procedure.Session, c *Call) error
	// Fire runs a trigger function, and returns the row to write, or nil to skip it.
	Fire(s procedure.Session, f *function.Func, t *procedure.Trigger) ([]*vector.Vector, error)
}

// Call is one call of a routine.
type Call struct {
	Func *function.Func
	// Args has the input arguments at index Row.
	Args []*vector.Vector
	Row  int
	// Columns are those of a composite result. Any other result has one, of the result's type.
	Columns   []types.Field
	Composite bool
	// Emit returns a row: index 0 of one vector per column. Without a call of it, the result is null or the empty set.
	Emit func(row []*vector.Vector) error
}

var handlers = map[string]Handler{}

// Register makes the language of an extension known. It is for init functions.
func Register(extension string, h Handler) {
	handlers[extension] = h
	system.DefineLanguage(extension)
}

// Of returns the handler of a routine's language.
func Of(s catalog.Snapshot, f *function.Func) (Handler, error) {
	if h := handlers[system.LanguageName(s, f.Language)]; h != nil {
		return h, nil
	}
	return nil, pgerr.Newf(pgerr.UndefinedObject, "the language of function %s is not available", f.Name)
}
