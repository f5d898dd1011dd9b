// Package hypopg implements the interface of HypoPG 1.4: indexes that exist, or are hidden, only for one session's EXPLAIN
// (docs/guide/indexing.md). As in HypoPG, they are not transactional.
package hypopg

import (
	"embed"
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/ext/engine/whatif"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
)

//go:embed *.control *.sql
var files embed.FS

const (
	enabledSetting  = "hypopg.enabled"
	realOIDsSetting = "hypopg.use_real_oids"
	maxIndexes      = 10_000
	// OIDs are taken from an unused part of the reserved range, and after that from the end of the users' range.
	firstReservedOID types.OID = 14_000
	firstHighOID     types.OID = 4_000_000_000
)

func init() {
	ext.Register(ext.Extension{Name: "hypopg", Files: files,
		Functions: function.Table{
			"hypopg":                    ext.SetFunction(method((*state).list)),
			"hypopg_create_index":       ext.SetFunction(method((*state).create)),
			"hypopg_drop_index":         ext.Function(method((*state).drop)),
			"hypopg_reset":              ext.Function(method((*state).reset)),
			"hypopg_reset_index":        ext.Function(method((*state).reset)),
			"hypopg_get_indexdef":       ext.Function(method((*state).definition)),
			"hypopg_relation_size":      ext.Function(method((*state).size)),
			"hypopg_hide_index":         ext.Function(method((*state).hide)),
			"hypopg_unhide_index":       ext.Function(method((*state).unhide)),
			"hypopg_unhide_all_indexes": ext.Function(method((*state).unhideAll)),
			"hypopg_hidden_indexes":     ext.SetFunction(method((*state).listHidden)),
		},
		Settings: []ext.Setting{
			{Name: enabledSetting, Kind: "bool", Default: "on", About: "Lets EXPLAIN use hypothetical indexes and leave out hidden ones."},
			{Name: realOIDsSetting, Kind: "bool", Default: "off", About: "Gives hypothetical indexes OIDs outside the reserved range."},
		}})
}

// state implements whatif.Assumptions.
type state struct {
	session whatif.Session
	indexes []*index
	hidden  []types.OID
	lastOID types.OID
}

type index struct {
	*desc.Relation
	table *desc.Relation // when the index was defined
	only  bool           // ON ONLY a partitioned table
}

// method adapts a method of the session's state to a function.
func method[T any](run func(*state, catalog.Snapshot, ext.Row) (T, error)) func(ext.Session, ext.Row) (T, error) {
	return func(s ext.Session, args ext.Row) (none T, _ error) {
		c, err := s.Catalog()
		if err != nil {
			return none, err
		}
		return run(s.State(whatif.StateName, func() ext.SessionState { return &state{session: engine.SessionOf(s).WhatIf()} }).(*state), c, args)
	}
}

func (*state) Close() {}

func (s *state) Apply(real catalog.Snapshot) *whatif.Catalog {
	if len(s.indexes)+len(s.hidden) == 0 || s.session.Setting(enabledSetting) != "on" {
		return nil
	}
	c := whatif.Over(real)
	for _, oid := range s.hidden {
		c.Hide(oid)
	}
	for _, x := range s.indexes {
		if !slices.Contains(s.hidden, x.OID) && s.valid(real, x) {
			for _, leaf := range x.leaves(real) {
				c.Add(leaf)
			}
		}
	}
	return c
}

// valid reports whether the columns and functions of an index still exist. Nothing keeps DDL from dropping them.
func (s *state) valid(c catalog.Snapshot, x *index) bool {
	if !whatif.SameColumns(x.table, c.Relation(x.table.OID), whatif.Columns(x.Index)) {
		return false
	}
	_, err := s.session.IndexClauses(c, x.Relation)
	return err == nil
}

func (x *index) leaves(c catalog.Snapshot) []*desc.Relation {
	if x.only {
		return nil
	}
	return whatif.Leaves(c, x.Relation)
}

// find returns the index that the first argument names, or nil.
func (s *state) find(args ext.Row) *index {
	return sliceutil.First(s.indexes, func(x *index) bool { return int64(x.OID) == args.Int(0) })
}

func (s *state) create(c catalog.Snapshot, args ext.Row) (rows []ext.Row, _ error) {
	bound, err := s.session.BindIndexes(c, args.Text(0))
	if err != nil {
		return nil, err
	}
	for i, u := range bound {
		switch {
		case u == nil:
			warning := pgerr.Newf(pgerr.Warning, "hypopg: SQL order #%d is not a CREATE INDEX statement", i+1)
			warning.Severity = "WARNING"
			s.session.Notice(warning)
			continue
		case u.Def.Method == "bitmap" || u.Def.Method == "bm25": // plans do not show the first, and scores depend on the second
			return nil, pgerr.Unsupported("hypopg: access method \"%s\"", u.Def.Method)
		case len(s.indexes) >= maxIndexes:
			return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "hypopg: a session can have at most %d hypothetical indexes", maxIndexes)
		}
		x := &index{whatif.NewIndex(u), u.Bound, u.Only && u.Bound.Partition != nil}
		x.OID = s.newOID(c)
		x.Name = indexName(c, x.OID, u)
		s.indexes, rows = append(s.indexes, x), append(rows, ext.Row{x.OID, x.Name})
	}
	return rows, nil
}

func (s *state) newOID(c catalog.Snapshot) types.OID {
	for {
		s.lastOID = max(s.lastOID+1, firstReservedOID)
		if s.lastOID >= catalog.BuiltinSchema || s.session.Setting(realOIDsSetting) == "on" {
			s.lastOID = max(s.lastOID, firstHighOID)
		}
		if c.Relation(s.lastOID) == nil {
			return s.lastOID
		}
	}
}

func indexName(c catalog.Snapshot, oid types.OID, u *logical.CreateIndex) string {
	name := fmt.Sprintf("<%d>%s_", oid, u.Def.Method)
	if schema := c.Schema(u.Bound.Schema).Name; schema != "public" {
		name += schema + "_"
	}
	name += u.Bound.Name
	for _, k := range u.Def.Keys {
		name += "_" + k.Name
	}
	for _, n := range u.Def.Include {
		name += "_" + u.Bound.ColumnName(n)
	}
	return strings.ToValidUTF8(name[:min(len(name), parser.MaxName)], "")
}

// remove deletes a value from a list, and reports whether it was there.
func remove[T comparable](list *[]T, value T) bool {
	i := slices.Index(*list, value)
	if i >= 0 {
		*list = slices.Delete(*list, i, i+1)
	}
	return i >= 0
}

func (s *state) drop(_ catalog.Snapshot, args ext.Row) (any, error) {
	x := s.find(args)
	if x != nil {
		remove(&s.hidden, x.OID)
	}
	return remove(&s.indexes, x), nil
}

func (s *state) reset(catalog.Snapshot, ext.Row) (any, error) {
	for _, x := range s.indexes {
		remove(&s.hidden, x.OID)
	}
	s.indexes, s.lastOID = nil, 0
	return nil, nil
}

func (s *state) hide(c catalog.Snapshot, args ext.Row) (any, error) {
	oid := types.OID(args.Int(0))
	if r := c.Relation(oid); (r == nil || r.Index == nil) && s.find(args) == nil || slices.Contains(s.hidden, oid) {
		return false, nil
	}
	s.hidden = append(s.hidden, oid)
	return true, nil
}

func (s *state) unhide(_ catalog.Snapshot, args ext.Row) (any, error) {
	return remove(&s.hidden, types.OID(args.Int(0))), nil
}

func (s *state) unhideAll(catalog.Snapshot, ext.Row) (any, error) {
	s.hidden = nil
	return nil, nil
}

func (s *state) listHidden(catalog.Snapshot, ext.Row) (rows []ext.Row, _ error) {
	return sliceutil.Map(s.hidden, func(oid types.OID) ext.Row { return ext.Row{oid} }), nil
}
