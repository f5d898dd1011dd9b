package session

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/ddl"
	"datapunk/kv"
	"datapunk/server/command/ddlcmd"
	"datapunk/server/runtime/sequence"
	"datapunk/sql/parser"
	"datapunk/types"
)

// These methods implement engine.Branching.

func (x extSession) Node() (kv.DB, catalog.Store) { return x.s.engine.DB, x.s.engine.Catalog }

func (x extSession) DDL() (*ddl.Executor, error) {
	w, err := x.s.changes()
	if err != nil {
		return nil, err
	}
	return x.s.ddl(x.Context(), w), nil
}

func (x extSession) Uncommitted() bool {
	s := x.s
	if len(s.counts) > 0 || s.env.CatalogChanges == nil {
		return len(s.counts) > 0
	}
	_, changed := s.env.CatalogChanges.Since(0)
	return slices.ContainsFunc(changed, func(id desc.ID) bool { return id.Class != desc.ClassDatabase })
}

func (x extSession) CopyRowCount(from, to uint32) {
	if rows := &x.s.engine.tables.Rows; rows.Known(from) > 0 {
		rows.Set(to, rows.Known(from))
	}
}

func (x extSession) AdvanceSequence(rel *desc.Relation, value int64, called bool) error {
	return sequence.Advance(x.Context(), x.s.env.Txn, rel, value, called)
}

func (x extSession) SequenceState(rel *desc.Relation) (last int64, called bool, err error) {
	return sequence.Stored(x.s.env.Txn, rel)
}

func (x extSession) AsTableOwner(owner types.OID, fn func() error) error {
	defer x.s.forConstraint(owner)()
	return x.As(owner, fn)
}

func (x extSession) CheckAfter(fn func() error) error { return x.s.checks.Within(fn) }

func (x extSession) WithSettings(settings []string, fn func() error) error {
	restore, err := x.s.vars.OverrideAll(settings, nil)
	if err != nil {
		return err
	}
	defer restore()
	return fn()
}

func (x extSession) RunDDL(sql string) error {
	return x.WithSettings([]string{"search_path=pg_catalog, pg_temp", "check_function_bodies=off"}, func() error {
		list, err := parser.Parse(sql)
		if err != nil {
			return err
		}
		x.s.calls.Enter(text(sql))
		defer x.s.calls.Leave()
		for i := range list {
			node := list[i].Node
			if owner := ddlcmd.OwnerOfAltered(&x.s.envs.ddl, node); owner == 0 {
				err = x.s.runPart(sql, &list[i])
			} else {
				_, err = x.s.runDDL(x.Context(), sql, node, func() (string, error) {
					_, err := ddlcmd.RunFor(x.Context(), &x.s.envs.ddl, sql, node, owner)
					return "", err
				})
			}
			if err != nil {
				return language(x).Error(err)
			}
		}
		return nil
	})
}

func (x extSession) AlterTable(table types.OID, sql string, fn func() error) error {
	list, err := parser.Parse(sql)
	if err != nil {
		return err
	}
	x.s.calls.Enter(text(sql))
	defer x.s.calls.Leave()
	_, err = x.s.runDDL(x.Context(), sql, list[0].Node, func() (string, error) {
		defer x.s.env.Txn.NextCommand()
		x.s.events.RecordObject(desc.ID{Class: desc.ClassRelation, OID: table}, "ALTER TABLE")
		return "", fn()
	})
	return err
}
