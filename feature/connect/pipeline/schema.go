package pipeline

import (
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/internal/remote"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/fdw"
	"datapunk/types"
	"datapunk/types/safesql"
)

var schemaFunction = ext.BuiltinFunction{OID: 15547, Name: "create_schema_pipeline", Grantee: ext.Public, Impl: ext.Function(createForSchema),
	Comment: "Creates one pipeline for all foreign tables of a schema, and the targets that are missing.",
	Parameters: []ext.Parameter{nameParameter,
		{Name: "source", Type: types.Text, Required: true, Comment: "A schema with foreign tables of one database."},
		{Name: "target", Type: types.Text, Required: true, Comment: "The schema of the targets, which have the same names."},
		{Name: "new_tables", Type: types.Text, Comment: "`add` (default) or `ignore` the tables that the remote schema gets later."}}}

func createForSchema(s ext.Session, args ext.Row) (any, error) {
	policy, err := choice("new_tables", args.Text(3), "add", "ignore")
	if err != nil {
		return nil, err
	}
	p, err := newPipeline(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	rows, err := s.System("SELECT c.oid FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE nspname = $1 AND relkind = 'f' ORDER BY relname", args.Text(1))
	if err != nil || rows == nil {
		return nil, cmp.Or[error](err, invalid("schema \"%s\" has no foreign tables", args.Text(1)).WithHint("Use IMPORT FOREIGN SCHEMA first."))
	}
	members := sliceutil.Map(rows, func(r ext.Row) *member { return p.member(types.OID(r.Int(0)), 0, "", "") })
	if members, err = withoutViews(s, members); err != nil {
		return nil, err
	}
	others, err := createTargets(s, members, args.Text(2))
	if err != nil {
		return nil, err
	}
	if p.source, p.target, p.AddsTables = members[0].source, members[0].target, policy == "add"; p.AddsTables {
		p.Ignored = others
	}
	properties := make(ext.Row, len(alterable))
	properties[alterableIndex(errorsParameter)] = safesql.Qualified(args.Text(2), p.name+"_errors").String()
	if err := p.configure(s, properties); err != nil {
		return nil, err
	}
	p.chooseDefaults(s) // the error table waits for on_error => 'quarantine'
	if err := p.insert(s); err != nil {
		return nil, err
	}
	return changeTables(s, args, func(p *pipeline, first []*member) error {
		first[0].state.Source = members[0].state.Source
		if err := p.saveStates(s, first); err != nil {
			return err
		}
		return p.addAll(s, members[1:])
	})
}

func (p *pipeline) addAll(s ext.Session, members []*member) error {
	for _, m := range members {
		added := p.member(m.source, m.target, "", "")
		added.state.Source, added.state.Created = m.state.Source, m.state.Created
		if err := p.add(s, added); err != nil {
			return err
		}
	}
	return nil
}

// addNewTables imports the remote schema's new tables beside the first source, and gives them targets beside its target.
func (x *streamSource) addNewTables(s ext.Session) (added bool, err error) {
	tables, names, err := x.database.DescribeTables(s.Env(), x.changeRequest())
	names = slices.DeleteFunc(names, func(name string) bool {
		return slices.Contains(x.Ignored, name) || slices.Contains(x.suspendedNames, name)
	})
	if err != nil || len(names) == 0 {
		return false, err
	}
	snapshot, err := s.Catalog()
	if err != nil {
		return false, err
	}
	first := x.database.request.Tables[0]
	_, err = changeTables(s, ext.Row{x.name}, func(p *pipeline, carried []*member) error {
		if p.id != x.id || p.version != x.version {
			return errChanged
		}
		var members []*member
		schema := snapshot.Schema(snapshot.Relation(p.target).Schema).Name
		for _, name := range names {
			if err := checkUnused(s, safesql.Qualified(schema, name)); err != nil {
				return err
			}
			_, _, noSource := ext.Relation(s, safesql.Qualified(first.Schema, name).String())
			_, _, noTarget := ext.Relation(s, safesql.Qualified(schema, name).String())
			state, err := x.prepareImport(s, name)
			if err != nil {
				return err
			}
			source, err := importTable(s, first.Server.Name, tables[0].Schema, first.Schema, name)
			if err != nil {
				return err
			}
			m := p.member(source.OID, 0, "", "")
			m.state.Source, m.state.Created, members = state, noSource != nil && noTarget != nil, append(members, m)
		}
		if _, err := createTargets(s, slices.Concat(active(carried), members), schema); err != nil {
			return err
		}
		return p.addAll(s, members)
	})
	if err != nil && err != errChanged {
		if _, left, again := x.database.DescribeTables(s.Env(), x.changeRequest()); again == nil &&
			slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(left, name) }) {
			return false, errChanged // it was a short-lived one
		}
		e := pgerr.Of(err)
		return false, pgerr.Newf(e.Code, "could not add the source's new tables %q: %s", names, e.Message).
			WithHint("%s", cmp.Or(e.Hint, "Grant the missing privilege, and the pipeline continues. Or import the foreign table, and give it a target with datapunk.add_pipeline_table."))
	}
	return true, err
}

// prepareImport returns the state of a new table, and creates the enums and domains that it needs. If a type is still missing, it
// creates the foreign table, with text in its place.
func (x *streamSource) prepareImport(s ext.Session, name string) (string, error) {
	if x.database.migrator == nil {
		return "", nil
	}
	r, first := x.database.request, x.database.request.Tables[0].Table
	table := fdw.Table{Name: name, Schema: first.Schema, Server: first.Server, ServerOptions: first.ServerOptions,
		Options: slices.DeleteFunc(slices.Clone(first.Options), func(o fdw.Option) bool { return o.Name == "table_name" })}
	r.Tables = []fdw.ChangeTable{{Table: &table}}
	relations, err := x.database.migrator.ReadSchema(s.Env(), r)
	if err != nil || relations[0].Missing {
		return "", err
	}
	d, err := x.database.migrator.Definition(s.Env(), r, 0, relations[0].State)
	if err != nil {
		return "", err
	}
	a, importable := &alteration{s: s, altered: true}, true
	var columns []string
	for _, c := range d.Columns {
		t, err := a.localType(c.Type, c.Custom)
		if err != nil {
			return "", err
		}
		if importable = importable && (t.Type != types.Text || c.Type == "text"); c.Generated == "" {
			columns = append(columns, remote.ColumnDefinition(c.Name, t.sql(s).String(), c.NotNull))
		}
	}
	if _, _, missing := ext.Relation(s, safesql.Qualified(first.Schema, name).String()); !importable && missing != nil {
		options := safesql.Map(append(table.Options, fdw.Option{Name: "table_name", Value: name}), func(o fdw.Option) safesql.SQL {
			return safesql.Format("%s %s", safesql.Ident(o.Name), safesql.Literal(o.Value))
		})
		err = define(s, safesql.Format("CREATE FOREIGN TABLE %s (%s) SERVER %s OPTIONS (%s)", safesql.Qualified(first.Schema, name),
			safesql.Join(safesql.Map(columns, safesql.Unchecked), ", "), safesql.Ident(first.Server.Name), safesql.Join(options, ", ")))
	}
	return relations[0].State, err
}

func importTable(s ext.Session, server, remoteSchema, schema, name string) (*desc.Relation, error) {
	r, _, err := ext.Relation(s, safesql.Qualified(schema, name).String())
	if !pgerr.Is(err, pgerr.UndefinedTable) {
		return r, err
	}
	_, err = s.Run(ext.Query{SQL: safesql.Format("IMPORT FOREIGN SCHEMA %s LIMIT TO (%s) FROM SERVER %s INTO %s",
		safesql.Ident(remoteSchema), safesql.Ident(name), safesql.Ident(server), safesql.Ident(schema)).String()})
	if err == nil {
		r, _, err = ext.Relation(s, safesql.Qualified(schema, name).String())
	}
	return r, err
}
