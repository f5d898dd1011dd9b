// Package raise carries SQL errors out of the recursive parsers, compiler and evaluator of feature/analytics/age. Every entry point that the
// server calls defers Catch; other panics pass through it.
package raise

import "datapunk/internal/pgerr"

type raised struct{ error }

// If raises err unless it is nil.
func If(err error) {
	if err != nil {
		panic(raised{err})
	}
}

// Must returns value or raises err.
func Must[T any](value T, err error) T {
	If(err)
	return value
}

// Errorf raises a new error.
func Errorf(code pgerr.Code, format string, args ...any) { If(pgerr.Newf(code, format, args...)) }

// Invalid raises invalid_parameter_value.
func Invalid(format string, args ...any) { Errorf(pgerr.InvalidParameterValue, format, args...) }

// Syntax raises syntax_error.
func Syntax(format string, args ...any) { Errorf(pgerr.SyntaxError, format, args...) }

// Unsupported raises feature_not_supported.
func Unsupported(format string, args ...any) { Errorf(pgerr.FeatureNotSupported, format, args...) }

// Catch stores a raised error in err. It has to be deferred.
func Catch(err *error) {
	switch r := recover().(type) {
	case nil:
	case raised:
		*err = r.error
	default:
		panic(r)
	}
}

// Try runs fn and returns the error that it raises.
func Try(fn func()) (err error) {
	defer Catch(&err)
	fn()
	return nil
}
