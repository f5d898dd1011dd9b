// Package oserr words errors of the operating system as PostgreSQL does.
package oserr

import (
	"errors"
	"io/fs"
	"strings"
	"syscall"

	"datapunk/internal/pgerr"
)

// Describe is what became of a file, as PostgreSQL says it.
func Describe(err error) (pgerr.Code, string) {
	code := pgerr.IoError
	switch {
	case errors.Is(err, fs.ErrNotExist):
		code = pgerr.UndefinedFile
	case errors.Is(err, fs.ErrPermission):
		code = pgerr.InsufficientPrivilege
	case errors.Is(err, syscall.ENOTDIR), errors.Is(err, syscall.EISDIR):
		code = pgerr.WrongObjectType
	case errors.Is(err, syscall.ENOSPC):
		code = pgerr.DiskFull
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return code, strings.ToUpper(errno.Error()[:1]) + errno.Error()[1:]
	}
	return code, err.Error()
}

// Open is the error of a file that could not be opened for reading or writing.
func Open(name, purpose, hint string, err error) error {
	code, text := Describe(err)
	return pgerr.Newf(code, "could not open file \"%s\" for %s: %s", name, purpose, text).WithHint("%s", hint)
}
