package pipeline

import (
	"cmp"
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/ext/object"
	"datapunk/feature/connect/apply"
	"datapunk/feature/connect/load"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/types"
	"datapunk/types/safesql"
)

var (
	sourceParameter = ext.Parameter{Name: "source", Type: ext.Regclass, Required: true, Comment: "The foreign table."}
	tableParameter  = ext.Parameter{Name: "relation", Type: ext.Regclass, Comment: "A foreign table or its target; by default all."}
	scopeParameter  = ext.Parameter{Name: "scope", Type: types.Text, Comment: "A condition on the target's rows that come from this source."}
)

var tableFunctions = []ext.BuiltinFunction{apply.Function, verifyFunction, schemaFunction,
	{OID: 15543, Name: "add_pipeline_table", Grantee: ext.Public, Impl: ext.Function(addTable), Comment: "Has a pipeline copy and follow another table of its database.",
		Parameters: []ext.Parameter{nameParameter, sourceParameter, targetParameter, alterable[0], scopeParameter}},
	{OID: 15544, Name: "alter_pipeline_table", Grantee: ext.Public, Impl: ext.Function(alterTable), Comment: "Changes the given properties of a pipeline's table.",
		Parameters: []ext.Parameter{nameParameter, sourceParameter, alterable[0], scopeParameter}},
	{OID: 15545, Name: "remove_pipeline_table", Grantee: ext.Public, Impl: ext.Function(removeTable), Comment: "Stops following a table. Its target stays.",
		Parameters: []ext.Parameter{nameParameter, sourceParameter}},
	{OID: 15546, Name: "resync_pipeline", Grantee: ext.Public, Impl: ext.Function(resync), Comment: "Copies tables again, and deletes the rows that the source lacks.",
		Parameters: []ext.Parameter{nameParameter, tableParameter}},
}

// changeTables is change for an edit of a stream's tables.
func changeTables(s ext.Session, args ext.Row, edit func(*pipeline, []*member) error) (any, error) {
	return change(s, args, func(p *pipeline) error {
		if !p.isStream() {
			return p.errNoStream()
		}
		members, err := p.members(s)
		if err != nil {
			return err
		} else if err := p.mayActAsOwner(s); err != nil {
			return err
		}
		return edit(p, members)
	})
}

// mayActAsOwner is for changes of what the pipeline runs as its owner.
func (p *pipeline) mayActAsOwner(s ext.Session) error {
	if may, _, err := s.Env().Names.Has(s.User().OID, "role", p.owner, 0, "SET"); !may {
		return cmp.Or[error](err, pgerr.Newf(pgerr.InsufficientPrivilege, "must be able to SET ROLE to the owner of pipeline %s", p.name))
	}
	return nil
}

func addTable(s ext.Session, args ext.Row) (any, error) {
	return changeTables(s, args, func(p *pipeline, _ []*member) error {
		source, _, err := ext.Relation(s, args.Text(1))
		if err != nil {
			return err
		}
		target, snapshot, err := ext.Relation(s, args.Text(2))
		if err != nil {
			return err
		}
		m := p.member(source.OID, target.OID, strings.TrimSpace(args.Text(3)), strings.TrimSpace(args.Text(4)))
		if i := slices.Index(p.Removed, ext.QualifiedName(snapshot, target)); i >= 0 {
			m.state.Copy, p.Removed = resyncCopy, slices.Delete(p.Removed, i, i+1)
		}
		return p.add(s, m)
	})
}

func (p *pipeline) add(s ext.Session, m *member) error {
	if err := m.validate(s); err != nil {
		return err
	}
	relations, err := sourceRelations(s, []*member{{pipeline: p}, m})
	if err != nil {
		return err
	}
	tables, err := streamTables(relations)
	if err != nil {
		return err
	}
	rows, err := s.System(`INSERT INTO datapunk_pipeline.tables VALUES ($1, $2, $3, nullif($4, ''), nullif($5, ''), $6) ON CONFLICT DO NOTHING
		RETURNING (SELECT count(*) FROM datapunk_pipeline.tables WHERE pipeline = $1)`, p.id, m.source, m.target, m.Transform, m.Scope, p.Settings["search_path"])
	switch {
	case err != nil:
		return err
	case rows == nil || m.source == p.source:
		return pgerr.Newf(pgerr.DuplicateObject, "pipeline \"%s\" already carries \"%s\"", p.name, tables[1].Name)
	case rows[0].Int(0)+2 > maxTables:
		return pgerr.Newf(pgerr.ProgramLimitExceeded, "a pipeline can carry at most %d tables", maxTables)
	}
	return p.saveStates(s, []*member{m})
}

// validate checks a table against the pipeline's properties, and makes it a target of the error table.
func (m *member) validate(s ext.Session) error {
	target, err := relation(s, m.target, "target")
	if err != nil {
		return err
	}
	snapshot, err := s.Catalog()
	if err = cmp.Or(err, m.check(s, target)); err != nil {
		return err
	}
	if errors := snapshot.Relation(m.errors); errors != nil && !m.Stop {
		if _, err := load.EnsureErrorTable(s, ext.QualifiedName(snapshot, errors), target); err != nil {
			return err
		}
	}
	if err := object.LockRelations(s, m.target, m.source); err != nil {
		return err
	}
	return engine.SessionOf(s).WithSettings([]string{"search_path=" + m.Settings["search_path"]}, func() error {
		if err := m.checkSource(s); err != nil || m.Scope == "" || m.owner != s.User().OID { // planning may run the owner's functions
			return err
		}
		_, err := s.Run(ext.Query{SQL: safesql.Format("SELECT FROM %s t WHERE (%s\n) LIMIT 0", ext.RelationName(snapshot, target), safesql.Unchecked(m.Scope)).String()})
		return err
	})
}

// one returns the member whose source an argument names.
func one(s ext.Session, members []*member, argument any) (*member, error) {
	found, err := named(s, members, argument)
	if err != nil {
		return nil, err
	} else if len(found) > 1 {
		return nil, invalid("that table has several sources").WithHint("Name the foreign table.")
	}
	return members[found[0]], nil
}

func alterTable(s ext.Session, args ext.Row) (any, error) {
	return changeTables(s, args, func(p *pipeline, members []*member) error {
		m, err := one(s, members, args[1])
		if err != nil {
			return err
		}
		for i, property := range []*string{&m.Transform, &m.Scope} {
			if args[2+i] != nil {
				*property = strings.TrimSpace(args.Text(2 + i))
			}
		}
		if err := m.validate(s); err != nil {
			return err
		}
		p.Transform, p.Scope = members[0].Transform, members[0].Scope
		_, err = s.System(`UPDATE datapunk_pipeline.tables SET transform = nullif($3, ''), scope = nullif($4, ''), search_path = $5 WHERE pipeline = $1 AND source = $2::oid`,
			p.id, m.source, m.Transform, m.Scope, p.Settings["search_path"])
		return err
	})
}

func removeTable(s ext.Session, args ext.Row) (any, error) {
	return changeTables(s, args, func(p *pipeline, members []*member) error {
		m, err := one(s, members, args[1])
		if err != nil {
			return err
		} else if len(members) == 1 {
			return invalid("cannot remove the last table of pipeline \"%s\"", p.name).WithHint("Drop the pipeline.")
		}
		if source, err := relation(s, m.source, "source"); err == nil && p.AddsTables {
			p.Ignored = append(p.Ignored, source.Name)
		}
		if snapshot, err := s.Catalog(); err == nil && m.state.Read > 0 && snapshot.Relation(m.target) != nil {
			p.Removed = append(p.Removed[max(len(p.Removed)+1-maxTables, 0):], ext.QualifiedName(snapshot, snapshot.Relation(m.target)))
		}
		log := members[0].state.Log
		first := slices.DeleteFunc(members, func(other *member) bool { return other == m })[0]
		p.Transform, p.Scope, first.state.Log = first.Transform, first.Scope, log
		_, err = s.System(`WITH states AS (DELETE FROM datapunk_pipeline.table_states WHERE pipeline = $1 AND source = $2::oid),
				tables AS (DELETE FROM datapunk_pipeline.tables WHERE pipeline = $1 AND source IN ($2::oid, $3::oid))
			UPDATE datapunk_pipeline.pipelines SET source = $3, target = $4 WHERE id = $1`, p.id, m.source, first.source, first.target)
		if err != nil {
			return err
		}
		return p.saveStates(s, []*member{first})
	})
}

func resync(s ext.Session, args ext.Row) (any, error) {
	return changeTables(s, args, func(p *pipeline, members []*member) error {
		if _, err := changeSource(s, members); err != nil {
			return err
		}
		found, err := named(s, members, args[1])
		if err != nil {
			return err
		}
		for _, i := range found {
			members[i].state.Copy, members[i].state.Automatic = resyncCopy, false
		}
		return p.saveStates(s, members)
	})
}

// forgetDefinitions has a replay take the tables as they are. accepts means that this may pass over changes.
func (p *pipeline) forgetDefinitions(s ext.Session, accepts bool) error {
	members, err := p.members(s)
	if err != nil || !p.isStream() {
		return err
	}
	for _, m := range members {
		m.state.Source, m.state.Filled, m.state.Omitted = "", nil, nil
	}
	if err := p.saveStates(s, members); err != nil || !accepts {
		return err
	}
	return p.noteAccepted(s, members)
}

// noteAccepted marks the tables that a replay may leave different: the one whose drift has stopped the pipeline, or else all.
func (p *pipeline) noteAccepted(s ext.Session, members []*member) error {
	if p.logSource(s) == nil { // a broker cannot be verified
		return nil
	}
	rows, err := s.System("SELECT CASE WHEN failures > 0 AND position = $2 THEN last_error END FROM datapunk_pipeline.pipelines WHERE id = $1", p.id, p.position)
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(members, func(m *member) bool {
		source, err := relation(s, m.source, "source")
		return err == nil && strings.Contains(rows[0].Text(0), fdw.Drift(&fdw.Table{Name: source.Name}, "").Hint)
	}); i >= 0 {
		members = members[i : i+1]
	}
	for _, m := range members {
		m.state.OwnRows = true
		if err := m.setDiverged(s, divergedByReplay); err != nil {
			return err
		}
	}
	return p.saveStates(s, members)
}

// forgetTables is part of dropping a pipeline.
func (p *pipeline) forgetTables(s ext.Session) error {
	_, err := ext.SystemIfInstalled(s, extension, `WITH states AS (DELETE FROM datapunk_pipeline.table_states WHERE pipeline = $1)
		DELETE FROM datapunk_pipeline.tables WHERE pipeline = $1`, p.id)
	return err
}
