package console

import (
	"context"
	"slices"
	"time"

	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/ext"
	"datapunk/types"
)

var warningsFunction = ext.BuiltinFunction{OID: 15603, Name: "object_warnings", Grantee: ext.Public, Impl: ext.SetFunction(objectWarnings),
	Comment: "Returns what `datapunk.health` says about the current role's objects of one kind in this database. " +
		"pg_read_all_stats sees those of all roles, without detail and remedy.",
	Parameters: []ext.Parameter{{Name: "kind", Type: types.Text, Required: true, Comment: "Such as `pipeline` or `sink`."}},
	Columns: []ext.Column{
		{Name: "name", Type: types.Text, Comment: "The object, or null if the check has failed."},
		{Name: "problem", Type: types.Text, Comment: "Such as `has rejected rows`."},
		{Name: "detail", Type: types.Text, Comment: "More about it."},
		{Name: "remedy", Type: types.Text, Comment: "What to do."}}}

const warningsTimeout = 10 * time.Second

// objectWarnings runs one extension's health check, as datapunk.health does for all extensions and databases.
func objectWarnings(s ext.Session, args ext.Row) (rows []ext.Row, err error) {
	c, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	kind, role := args.Text(0), s.User().OID
	ctx, cancel := context.WithTimeout(s.Context(), warningsTimeout)
	defer cancel()
	var problems []ext.Problem
	for _, e := range ext.All() {
		if e.Health == nil || !slices.ContainsFunc(e.Kinds, func(k ext.ObjectKind) bool { return k.Name == kind }) {
			continue
		}
		err = ext.WithSession(ctx, s.Host(), ext.Login{Database: s.Database().Name, Application: "health", Local: true}, func(own ext.Session) (err error) {
			if err = own.Env().Settings.Set("lock_timeout", "1s", false); err == nil {
				problems, err = e.Health(own)
			}
			return err
		})
	}
	if err != nil { // the error may name another role's object
		return []ext.Row{{nil, "could not be checked", nil, "datapunk.health has the cause."}}, context.Cause(s.Context())
	}
	for _, p := range problems {
		switch owns := privilege.Inherits(c, role, p.Owner); {
		case p.Kind != kind:
		case owns && (role == p.Owner || !privilege.Masked(c, role)):
			rows = append(rows, ext.Row{p.Name, p.State, ext.NullIf(p.Detail, ""), ext.NullIf(p.Hint, "")})
		case owns || privilege.Inherits(c, role, system.ReadAllStats):
			rows = append(rows, ext.Row{p.Name, p.State, nil, nil})
		}
	}
	return rows, nil
}
