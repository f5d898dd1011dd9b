//go:build no_connect

package dbimport

import (
	"errors"

	"datapunk/ingest/format"
)

var errNoConnect = errors.New("this binary was built with no_connect, and cannot import MySQL or SQLite databases, or dump files")

func (x *Import) importDump(*format.File) error  { return errNoConnect }
func (x *Import) importSQLite(_, _ string) error { return errNoConnect }
func (x *Import) importMySQL(address) error      { return errNoConnect }
