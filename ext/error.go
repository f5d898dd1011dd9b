package ext

import "datapunk/internal/pgerr"

// Error is an error or notice as a client gets it. Any other error that an extension returns has SQLSTATE XX000.
type Error = pgerr.Error

// Errorf returns an error with a five-character SQLSTATE. WithDetail and WithHint add to it.
func Errorf(sqlstate, format string, args ...any) *Error {
	return pgerr.Newf(pgerr.Code(sqlstate), format, args...)
}
