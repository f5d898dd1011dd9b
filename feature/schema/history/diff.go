package history

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/visible"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/ext/object"
	"datapunk/feature/internal/schemadiff"
	"datapunk/feature/schema/branch"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

var diffFunction = ext.BuiltinFunction{OID: 15854, Name: "schema_diff", Grantee: ext.Public, Impl: ext.SetFunction(diff),
	Comment: "The statements that give one database the schema of another. Run them in order, in one transaction.",
	Parameters: []ext.Parameter{{Name: "source", Type: types.Text, Required: true, Comment: "The database to change, or a branch or commit of the current one."},
		{Name: "target", Type: types.Text, Required: true, Comment: "The one with the wanted schema."}},
	Columns: []ext.Column{{Name: "step", Type: types.Int4}, {Name: "object", Type: types.Text}, {Name: "ddl", Type: types.Text},
		{Name: "destructive", Type: types.BoolType}}}

func diff(s ext.Session, args ext.Row) ([]ext.Row, error) {
	if s.Setting(visible.Setting) == "own" && !s.Superuser() {
		return nil, errHidden()
	}
	var rows []ext.Row
	err := withSource(s, args.Text(0), func(from object.Source) error {
		return withSource(s, args.Text(1), func(to object.Source) (err error) { rows, err = diffRows(from, to); return err })
	})
	return rows, err
}

func diffRows(from, to object.Source) (rows []ext.Row, err error) {
	add := func(name, sql string, destructive bool) {
		rows = append(rows, ext.Row{len(rows) + 1, ext.NullIf(name, ""), sql + ";", destructive})
	}
	steps, err := schemadiff.Diff(from.Session, from.Catalog, to.Catalog)
	if err != nil {
		return nil, err
	}
	drops, definitions, err := object.Diff(from, to)
	for _, step := range drops {
		add(step.Object, step.SQL, true)
	}
	for _, step := range steps {
		add(step.Object, step.SQL, step.Destructive)
	}
	for _, step := range definitions {
		add(step.Object, step.SQL, false)
	}
	return rows, err
}

// withSource calls read with the revision or the database that an argument of schema_diff names.
func withSource(s ext.Session, name string, read func(object.Source) error) error {
	if found, err := branch.WithRevision(s, name, read); found || err != nil {
		return err
	}
	c, err := resolve(s, name)
	if err != nil {
		return err
	}
	return read(object.Source{Session: s, Catalog: c})
}

// resolve returns the catalog of a database, and checks the CONNECT privilege.
func resolve(s ext.Session, name string) (catalog.Snapshot, error) {
	own, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	d := catalog.DatabaseNamed(own, name)
	if d == nil {
		return nil, pgerr.Newf(pgerr.UndefinedDatabase, "database \"%s\" does not exist", name)
	}
	if err := privilege.Database(catalog.RootOf(own, d)).Allows(own, s.User().OID, desc.Connect); err != nil && d.Root != 0 {
		return nil, err
	}
	if err := privilege.Database(d).Allows(own, s.User().OID, desc.Connect); err != nil || d.OID == s.Database().OID {
		return own, err
	}
	if d.NoConnect && !d.Template && !s.Superuser() {
		return nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "database \"%s\" is not currently accepting connections", name)
	}
	return engine.SessionOf(s).CatalogOf(d.OID)
}
