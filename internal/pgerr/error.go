// Package pgerr is the error a client sees: PostgreSQL's SQLSTATE, message,
// detail, hint and position.
//
// Three kinds of error exist in the program. The user's are *Error values made
// where the fault is found. The world's (disk, network) are ordinary wrapped
// errors, which the session reports as 58030 or 08006. Ours are assertions
// (Internal), reported as XX000 with the stack in the log, never to the client.
//
// The codes come from codes.txt, one text file; `go generate` writes codes.go.
package pgerr

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"runtime"
	"strings"
)

//go:generate go run gen.go

// Code is a SQLSTATE: five characters (PostgreSQL manual, appendix A).
type Code string

// Class returns the first two characters of the code.
func (c Code) Class() string { return string(c[:2]) }

// Named gives the codes of a condition's name in PL/pgSQL, nil if there is none.
func Named(condition string) []Code {
	var list []Code
	for _, c := range codes {
		if c.condition == condition && condition != "" {
			list = append(list, c.code)
		}
	}
	return list
}

// Known reports whether PostgreSQL defines the code.
func (c Code) Known() bool {
	for _, known := range codes {
		if known.code == c {
			return true
		}
	}
	return false
}

// Condition is the name by which PL/pgSQL calls the code, or "".
func (c Code) Condition() string {
	for _, known := range codes {
		if known.code == c && known.condition != "" {
			return known.condition
		}
	}
	return ""
}

// Error is one PostgreSQL ErrorResponse or NoticeResponse.
type Error struct {
	Severity string // "" means ERROR
	Code     Code
	Message  string
	Detail   string
	Hint     string
	ForLog   string // detail that the log gets, and no client
	Position int    // 1-based, in characters of the statement; 0 is unknown

	InternalPosition int // as Position, within InternalQuery
	InternalQuery    string
	Where            string // context, one line a level
	Complete         bool   // Where has all levels

	Schema, Table, Column, DataType, Constraint string

	File    string // where it was found, if not in this program
	Line    int
	Routine string     // in PostgreSQL, where drivers go by it
	found   [2]uintptr // who made it, and who called that
}

// New makes an error with a fixed message.
func New(code Code, message string) *Error { return found(code, message) }

// Newf makes an error with a formatted message.
func Newf(code Code, format string, args ...any) *Error {
	return found(code, fmt.Sprintf(format, args...))
}

// Unsupported says that a feature is not supported (0A000), naming it.
func Unsupported(format string, args ...any) *Error {
	return found(FeatureNotSupported, fmt.Sprintf(format+" is not supported", args...))
}

// found makes an error that knows who called its caller.
func found(code Code, message string) *Error {
	e := &Error{Code: code, Message: message}
	runtime.Callers(3, e.found[:])
	return e
}

// Locate notes who called its caller as the source of an error that has none.
func (e *Error) Locate() {
	if e.found[0] == 0 {
		runtime.Callers(3, e.found[:])
	}
}

// routines are those of PostgreSQL by which applications tell errors apart.
var routines = map[Code]string{UniqueViolation: "_bt_check_unique", ForeignKeyViolation: "ri_ReportViolation",
	NotNullViolation: "ExecConstraints", CheckViolation: "ExecConstraints", InvalidPassword: "auth_failed"}

// Source is the place in the source where the error was found, as the protocol's fields F, L and R.
func (e *Error) Source() (file string, line int, routine string) {
	if e.File != "" || e.found[0] == 0 {
		return e.File, e.Line, e.Routine
	}
	frames := runtime.CallersFrames(e.found[:])
	f, more := frames.Next()
	if more && strings.HasSuffix(f.Function, ".errorf") { // which only adds a position
		f, _ = frames.Next()
	}
	return path.Base(f.File), f.Line, cmp.Or(e.Routine, routines[e.Code], path.Base(f.Function))
}

// TooDeep says that something is nested too deep (54001), as PostgreSQL does where its stack ends.
func TooDeep() *Error {
	return found(StatementTooComplex, "stack depth limit exceeded").
		WithHint("Increase the configuration parameter \"max_stack_depth\" (currently 2048kB), after ensuring the platform's stack depth limit is adequate.")
}

// Internal reports a broken invariant of ours (XX000).
func Internal(format string, args ...any) *Error {
	return found(InternalError, fmt.Sprintf(format, args...))
}

// Error returns severity, message and code in one line.
func (e *Error) Error() string {
	severity := cmp.Or(e.Severity, "ERROR")
	return severity + ": " + e.Message + " (SQLSTATE " + string(e.Code) + ")"
}

// WithDetail sets the detail and returns e.
func (e *Error) WithDetail(format string, args ...any) *Error {
	e.Detail = sprintf(format, args)
	return e
}

// WithHint sets the hint and returns e.
func (e *Error) WithHint(format string, args ...any) *Error {
	e.Hint = sprintf(format, args)
	return e
}

// WithWhere adds one line of context below those already there.
func (e *Error) WithWhere(format string, args ...any) *Error {
	if e.Complete {
		return e
	}
	line := sprintf(format, args)
	if e.Where != "" {
		line = e.Where + "\n" + line
	}
	e.Where = line
	return e
}

// At sets the position (1-based characters) unless one is set, and returns e.
func (e *Error) At(position int) *Error {
	if e.Position == 0 {
		e.Position = position
	}
	return e
}

// On names the table an error is about, and returns e.
func (e *Error) On(schema, table string) *Error {
	e.Schema, e.Table = schema, table
	return e
}

// Of returns the *Error inside err, or wraps err as an internal error.
func Of(err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	return &Error{Code: InternalError, Message: err.Error()}
}

// Is tells whether err is an *Error with the code.
func Is(err error, code Code) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Code == code
}

func sprintf(format string, args []any) string {
	if len(args) == 0 {
		return format
	}
	return fmt.Sprintf(format, args...)
}

// Message returns the text of an error without severity and SQLSTATE, or "" for nil.
func Message(err error) string {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Message
	} else if err != nil {
		return err.Error()
	}
	return ""
}
