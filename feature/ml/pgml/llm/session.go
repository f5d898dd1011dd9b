package llm

import (
	"context"

	"datapunk/catalog/desc"
	"datapunk/ext"
)

const application = "pgml"

// asSystem runs the extension's own statements in a transaction of a new session.
func asSystem(ctx context.Context, h ext.Host, database string, fn func(ext.Session) error) error {
	return ext.WithWorker(ctx, h, ext.Login{Database: database, Application: application}, fn, keySettings...)
}

// asRole runs fn in a transaction of a role's own session, so that even deferred triggers get no other rights.
func asRole(ctx context.Context, h ext.Host, database string, role *desc.Role, fn func(ext.Session) error) error {
	return ext.WithWorker(ctx, h, ext.Login{Database: database, Role: role.Name, Maintenance: !role.Login, Application: application}, fn, keySettings...)
}

// keySettings let keys travel as text.
var keySettings = []string{"datestyle=iso", "extra_float_digits=1"}

// query runs a statement as the current role, which sees all rows of its own tables.
func query(s ext.Session, sql string, args ...any) (rows []ext.Row, err error) {
	_, err = s.Run(ext.Query{SQL: sql, Args: args, Unforced: true, Each: func(row ext.Row) error { rows = append(rows, row); return nil }})
	return rows, err
}

func runAll(s ext.Session, statements ...string) error {
	for _, sql := range statements {
		if _, err := query(s, sql); err != nil {
			return err
		}
	}
	return nil
}
