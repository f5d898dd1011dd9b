// Package extsql has the common ways in which features run SQL.
package extsql

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
)

// Run runs statements as the current role.
func Run(s ext.Session, statements ...string) error {
	for _, sql := range statements {
		if _, err := s.Run(ext.Query{SQL: sql}); err != nil {
			return err
		}
	}
	return nil
}

// RunAsSuperuser is Run for statements that involve no user's code.
func RunAsSuperuser(s ext.Session, statements ...string) error {
	return s.As(desc.Superuser, func() error { return Run(s, statements...) })
}

// Exec is Session.System for a statement without a result.
func Exec(s ext.Session, sql string, args ...any) error {
	_, err := s.System(sql, args...)
	return err
}

// Texts returns the first column of a query on catalogs or a feature's own tables.
func Texts(s ext.Session, sql string, args ...any) ([]string, error) {
	rows, err := s.System(sql, args...)
	return sliceutil.Map(rows, func(r ext.Row) string { return r.Text(0) }), err
}

// Elements returns the elements of a text[] argument.
func Elements(s ext.Session, textArray any) ([]string, error) {
	return Texts(s, "SELECT unnest($1::text[])", textArray)
}

// Stored runs a query on the tables of an extension, which count as empty if it is not installed.
func Stored(s ext.Session, extension, sql string, args ...any) ([]ext.Row, error) {
	if installed, err := ext.Installed(s, extension); !installed {
		return nil, err
	}
	return s.System(sql, args...)
}

// NeedReadCommitted fails at a higher isolation level. It is for work that must not miss the rows that others have committed.
func NeedReadCommitted(s ext.Session, what string) error {
	if !strings.HasPrefix(s.Setting("transaction_isolation"), "read ") {
		return pgerr.Newf(pgerr.InvalidTransactionState, "%s needs isolation level READ COMMITTED", what)
	}
	return nil
}
