package history

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/visible"
	"datapunk/ext"
	"datapunk/ext/engine"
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
	from, err := resolve(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	to, err := resolve(s, args.Text(1))
	if err != nil {
		return nil, err
	}
	steps, err := schemadiff.Diff(s, from, to)
	rows := make([]ext.Row, len(steps))
	for i, step := range steps {
		rows[i] = ext.Row{i + 1, ext.NullIf(step.Object, ""), step.SQL + ";", step.Destructive}
	}
	return rows, err
}

// resolve returns the catalog that an argument of schema_diff names, and checks the CONNECT privilege.
func resolve(s ext.Session, name string) (catalog.Snapshot, error) {
	if revision, err := branch.Catalog(s, name); revision != nil || err != nil {
		return revision, err
	}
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
