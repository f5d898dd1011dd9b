// Package copydata runs COPY: it moves data from and to clients, files and programs. New parses a statement, and From or To runs it.
// The session checks privileges and supplies the plan; executor/copyio reads PostgreSQL's formats.
package copydata

import (
	"datapunk/executor/copyio"
	"datapunk/ingest/format"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// Copy is one COPY: its options, and where its data come from or go to.
type Copy struct {
	statement *pg.CopyStmt
	copyio.Options
	// form is set for a format that is not PostgreSQL's, such as Parquet; options are then those of that format.
	form     format.Format
	formName string
	options  format.Options
	hooked   *hooked // or nil
	auto     bool    // the name of the file chooses the compression
}

// New parses the options of the statement n, whose text is sql.
func New(sql string, n *pg.CopyStmt) (*Copy, error) {
	n, auto, err := resolveAuto(n)
	if err != nil {
		return nil, err
	}
	hooked, others, err := splitHooked(sql, n)
	if err != nil {
		return nil, err
	}
	f, err := formOptions(sql, others, n.IsFrom)
	if err != nil {
		return nil, err
	}
	if f != nil {
		f.statement, f.hooked, f.auto = n, hooked, auto
		return f, nil
	}
	options, err := copyio.ParseOptions(sql, others, n.IsFrom)
	if err != nil {
		return nil, err
	}
	return &Copy{statement: n, Options: *options, hooked: hooked, auto: auto}, nil
}
