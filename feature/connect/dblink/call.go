package dblink

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/ext"
	"datapunk/feature/internal/remote"
	"datapunk/feature/internal/remote/pgclient"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// call is a call of the form f([connection,] args… [, fail_on_error]).
type call struct {
	*link
	session     ext.Session
	key         string // in links
	args        ext.Row
	failOnError bool
	fields      []fdw.Field // of the column definition list
}

// How the first argument gives the connection.
const byName, byNameOrString = false, true

// withCall finds the connection of a function with a number of own arguments, or opens one for the call.
func withCall[T any](s ext.Session, args ext.Row, own int, mayOpen bool, run func(*call) (T, error)) (none T, err error) {
	c := &call{session: s, key: unnamed, args: args, failOnError: true}
	if last := len(args) - 1; last >= 0 {
		if fail, ok := args[last].(bool); ok {
			c.failOnError, c.args = fail, args[:last]
		}
	}
	if len(c.args) > own {
		c.key, c.args = format.ClipName(args.Text(0)), c.args[1:]
	}
	switch c.link = linksOf(s)[c.key]; {
	case c.link != nil && c.results != nil && !c.async: // called by the check of a domain
		return none, pgerr.New(pgerr.ObjectInUse, "another command is already in progress")
	case c.link != nil:
	case c.key == unnamed:
		return none, pgerr.New(pgerr.ConnectionDoesNotExist, "connection not available")
	case !mayOpen:
		return none, pgerr.Newf(pgerr.ConnectionDoesNotExist, "connection \"%s\" not available", c.key)
	default:
		if c.link, err = open(s, args.Text(0)); err != nil {
			return none, err
		}
		c.key = unnamed // the string may have a password
		defer c.close()
	}
	c.Configure(s, name)
	return run(c)
}

func scalar(own int, mayOpen bool, run func(*call) (any, error)) function.Impl {
	return ext.Function(func(s ext.Session, args ext.Row) (any, error) { return withCall(s, args, own, mayOpen, run) })
}

func set(own int, mayOpen bool, run func(*call) (*remote.Spool, error)) function.Impl {
	return function.Impl{Set: func(f *function.Call, args []*vector.Vector) (function.Rows, error) {
		s, err := ext.SessionOf(f.Env)
		if err != nil {
			return nil, err
		}
		rows, err := withCall(s, ext.RowOf(f.Env.Format, args, 0), own, mayOpen, func(c *call) (*remote.Spool, error) {
			for _, column := range f.Columns {
				c.fields = append(c.fields, fdw.Field{Type: column.Type, Mod: column.Mod})
			}
			return run(c)
		})
		if rows == nil {
			return nil, err
		}
		return rows, nil
	}}
}

// report converts a remote error, or sends it as a notice without fail_on_error. Local errors stay as they are.
func (c *call) report(err error, doing string) error {
	if _, local := errors.AsType[*pgerr.Error](err); local || err == nil {
		return err
	}
	e, where := pgclient.Error(err), "unnamed dblink connection"
	if c.lastError = e.Message; c.key != unnamed {
		where = fmt.Sprintf("dblink connection named \"%s\"", c.key)
	}
	if original, ok := errors.AsType[*pgconn.PgError](err); ok {
		c.lastError = original.Severity + ":  " + e.Message
	}
	if e.WithWhere("while %s on %s", doing, where); c.failOnError {
		return e
	}
	e.Severity = "NOTICE"
	c.session.Notice(e)
	return nil
}

func (c *call) errorMessage() (any, error) { return cmp.Or(c.lastError, "OK"), nil }
