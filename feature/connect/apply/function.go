package apply

import (
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/feature/connect/load"
	"datapunk/ingest/format"
	"datapunk/ingest/record"
	"datapunk/ingest/record/changelog"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/safesql"
)

// Function offers the applier to a client that reads a source's log itself.
var Function = ext.BuiltinFunction{OID: 15542, Name: "apply_changes", Grantee: ext.Public, Impl: ext.Function(applyChanges),
	Comment: "Applies the changes that `datapunk import --follow` has staged, with the caller's privileges.",
	Parameters: []ext.Parameter{
		{Name: "staged", Type: ext.Regclass, Required: true, Comment: "A table of `id` and encoded `changes`."},
		{Name: "targets", Type: types.Builtin(ext.Regclass.Array), Required: true, Comment: "The tables to change."},
		{Name: "tables", Type: types.JSONB, Required: true, Comment: "Their descriptions at the source."}}}

func applyChanges(s ext.Session, args ext.Row) (any, error) {
	staged, snapshot, err := ext.Relation(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	tables, err := changelog.DecodeTables(args.Text(2))
	if err != nil {
		return nil, err
	}
	targets, err := findTargets(s, args.Text(1), tables)
	if err != nil {
		return nil, err
	}
	a := New(s, targets)
	defer a.Close()
	a.Strict = true
	return nil, engine.SessionOf(s).CheckAfter(func() error {
		_, err := s.Run(ext.Query{SQL: safesql.Format("SELECT changes::pg_catalog.bytea FROM %s ORDER BY id", ext.RelationName(snapshot, staged)).String(),
			Each: func(row ext.Row) error {
				chunk, _ := row[0].([]byte)
				return changelog.Decode(chunk, tables, a.Apply)
			}})
		if err != nil {
			return err
		}
		return a.Finish()
	})
}

func findTargets(s ext.Session, array string, tables []*record.Table) (targets []Target, err error) {
	var names []string
	_, err = s.Run(ext.Query{SQL: "SELECT pg_catalog.unnest($1::pg_catalog.text[])", Args: []any{array},
		Each: func(row ext.Row) error { names = append(names, row.Text(0)); return nil }})
	if err != nil {
		return nil, err
	} else if len(names) != len(tables) || names == nil {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "each table needs one target")
	}
	for i, name := range names {
		r, snapshot, err := ext.Relation(s, name)
		if err != nil {
			return nil, err
		}
		t := Target{Loader: load.New(s, load.Options{Target: r, NewColumns: load.Refuse}), Source: tables[i]}
		for _, c := range r.Columns {
			if !c.Dropped {
				t.Declared = append(t.Declared, format.Column{Name: c.Name, Type: snapshot.Type(c.Type), Mod: c.Mod})
			}
		}
		targets = append(targets, t)
	}
	return targets, nil
}
