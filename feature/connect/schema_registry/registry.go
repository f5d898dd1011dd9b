// Package registry is a schema registry with Confluent's REST API. Its state is in ordinary tables, which the routes and the SQL functions
// access with their caller's privileges.
package registry

import (
	"embed"
	"encoding/json"
	"errors"
	"fmt"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/function"
)

//go:embed *.control *.sql
var files embed.FS

func init() {
	ext.Register(ext.Extension{Name: "schema_registry", Files: files, Routes: routes(),
		Functions: function.Table{"register": ext.Function(registerSQL), "check_compatibility": ext.SetFunction(checkSQL)}})
}

// failure is an error of Confluent's API. The first three digits of its code are the HTTP status.
type failure struct {
	Code    int    `json:"error_code"`
	Message string `json:"message"`
}

const (
	badRequest            = 400
	incompatible          = 409
	forbidden             = 40301
	subjectNotFound       = 40401
	versionNotFound       = 40402
	schemaNotFound        = 40403
	subjectSoftDeleted    = 40404
	subjectNotSoftDeleted = 40405
	versionSoftDeleted    = 40406
	versionNotSoftDeleted = 40407
	noSubjectLevel        = 40408
	noSubjectMode         = 40409
	invalidSchema         = 42201
	invalidVersion        = 42202
	invalidLevel          = 42203
	invalidMode           = 42204
	notPermitted          = 42205
	stillReferenced       = 42206
	invalidSubject        = 42208
)

func (f *failure) Error() string { return f.Message }

func fail(code int, message string, args ...any) error {
	return &failure{code, fmt.Sprintf(message, args...)}
}

// inSession returns the store of a SQL function and the schema in its arguments.
func inSession(s ext.Session, args ext.Row) (store, entry, error) {
	st := store{s.Context(), func(sql string, args ...any) (rows []ext.Row, err error) {
		_, err = s.Run(ext.Query{SQL: sql, Args: args, Each: func(r ext.Row) error { rows = append(rows, r); return nil }})
		return rows, err
	}}
	e := entry{Subject: args.Text(0), Schema: args.Text(1), Type: args.Text(2)}
	if json.Unmarshal([]byte(args.Text(3)), &e.References) != nil {
		return st, e, pgerr.New(pgerr.InvalidParameterValue, "refs must be an array of objects with name, subject and version")
	}
	return st, e, nil
}

func sqlError(err error) error {
	switch f, ok := errors.AsType[*failure](err); {
	case ok && f.Code == incompatible:
		return pgerr.New(pgerr.CheckViolation, f.Message)
	case ok:
		return pgerr.New(pgerr.InvalidParameterValue, f.Message)
	}
	return err
}

func registerSQL(s ext.Session, args ext.Row) (any, error) {
	st, e, err := inSession(s, args)
	if err == nil {
		e, err = st.register(e)
	}
	return e.ID, sqlError(err)
}

func checkSQL(s ext.Session, args ext.Row) (rows []ext.Row, err error) {
	st, e, err := inSession(s, args)
	if err != nil {
		return nil, err
	}
	found, err := st.check(e, "")
	rows = sliceutil.Map(found, func(p problem) ext.Row { return ext.Row{p.version, p.direction, p.field, p.rule, p.message} })
	return rows, sqlError(err)
}
