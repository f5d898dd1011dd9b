// Package dryrun lets extensions try statements without any effect.
//
// A dry run is a session of a private engine. That has a fork of the caller's catalog over a Store without rows or locks, and no
// ext.Host. DDL runs through the real binder and executor, so its errors and the locks and scans that the Store records cannot drift
// from those of a real run. Queries are planned but not started, users' routines are not called, and statements that would reach
// outside the store are skipped.
package dryrun

import (
	"strings"

	"datapunk/catalog"
	"datapunk/executor/procedure"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/sql/parser"
	"datapunk/types"
)

// Session has the caller's role, settings and temporary tables. The server implements it.
type Session interface {
	// Catalog and Binder reflect the statements that have run so far.
	Catalog() (catalog.Snapshot, error)
	Binder(sql string, params ...*types.Type) (*bind.Binder, error)
	// Parse returns the text, rewritten if standard_conforming_strings is off, and its statements.
	Parse(sql string) (string, []parser.Statement, error)
	// Run runs a statement of a text, and commits outside a transaction block. An error rolls back only that statement.
	Run(sql string, statement *parser.Statement) (Effects, error)
	// Compile parses a PL/pgSQL routine for the types of a call.
	Compile(*function.Call) (*procedure.Program, error)
	// Within runs fn with a routine's settings, as its owner if it is SECURITY DEFINER, and rolls back afterwards.
	Within(routine *function.Func, fn func() error) error
	Close()
}

// Opener is implemented by the server's ext.Session.
type Opener interface{ DryRun() (Session, error) }

// Open starts a dry run, which must be closed before the calling function returns.
func Open(s ext.Session) (Session, error) {
	if opener, ok := s.(Opener); ok {
		return opener.DryRun()
	}
	return nil, pgerr.Unsupported("a dry run in this session")
}

// Effects are what a statement has asked of the Store, and its notices.
type Effects struct {
	Locks map[types.OID]kv.Mode // the strongest on each relation
	// Scanned storages were read in full. Of Probed ones the statement asked whether they are empty.
	Scanned, Probed map[kv.StorageID]bool
	Notices         []*pgerr.Error
}

const skippedPrefix = "a dry run does not "

// Skip returns the error that ends a statement at an action that a dry run omits.
func Skip(action string) error { return pgerr.New(pgerr.FeatureNotSupported, skippedPrefix+action) }

// Skipped reports whether an error is due to the dry run rather than to the statement.
func Skipped(err error) bool {
	return pgerr.Is(err, pgerr.FeatureNotSupported) && strings.HasPrefix(pgerr.Of(err).Message, skippedPrefix)
}
