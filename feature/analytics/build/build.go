// Package build implements datapunk.build, which refreshes materialized views in the order of their dependencies.
package build

import (
	"cmp"
	"maps"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/types"
)

func init() {
	ext.Register(ext.Extension{Name: "datapunk_build", BuiltinFunctions: []ext.BuiltinFunction{{
		OID: 15570, Name: "build", Grantee: ext.Public, Impl: ext.SetFunction(build),
		Comment: "Refreshes materialized views in one transaction, each after those that it reads.",
		Parameters: []ext.Parameter{
			{Name: "target", Type: ext.Regclass, Comment: "This relation and what it reads; by default all materialized views of the current role."},
			{Name: "downstream", Type: types.BoolType, Comment: "The target and what reads it instead."},
			{Name: "concurrent", Type: types.BoolType, Comment: "Uses REFRESH CONCURRENTLY for populated views."},
			{Name: "dry_run", Type: types.BoolType, Comment: "Only lists them."}},
		Columns: []ext.Column{{Name: "step", Type: types.Int4, Comment: "From 1."}, {Name: "view", Type: ext.Regclass, Comment: "The materialized view."},
			{Name: "duration", Type: types.IntervalType, Comment: "Null in a dry run."}},
	}}})
}

// graph sorts the materialized views topologically, by depth-first search through views and functions.
type graph struct {
	catalog.Snapshot
	target types.OID
	reads  map[desc.ID]bool // for each visited object: whether it is or reads the target
	order  []*desc.Relation
}

func (g *graph) visit(id desc.ID) bool {
	id.Sub = 0
	if reads, visited := g.reads[id]; visited {
		return reads
	}
	g.reads[id] = g.inherits(id.OID, g.target) || g.inherits(g.target, id.OID)
	o := g.Get(id.Class, id.OID)
	r, _ := o.(*desc.Relation)
	if o == nil || id.Class != desc.ClassProc && id.Class != desc.ClassOperator && (r == nil || r.View == nil) {
		return g.reads[id]
	}
	for _, need := range g.needs(o) {
		if g.visit(need) {
			g.reads[id] = true
		}
	}
	if r != nil && r.Kind == desc.MatView {
		g.order = append(g.order, r)
	}
	return g.reads[id]
}

// needs returns what an object depends on, and for a function also what its body names.
func (g *graph) needs(o desc.Object) (list []desc.ID) {
	list = sliceutil.Map(o.Needs(), func(need desc.Need) desc.ID { return need.On })
	if id := o.ID(); id.Class == desc.ClassProc {
		named, _ := derived.Reached(g.Snapshot, []types.OID{id.OID})
		maps.DeleteFunc(named, func(id desc.ID, _ bool) bool { return id.Class != desc.ClassRelation }) // it has followed the others
		list = append(list, slices.SortedFunc(maps.Keys(named), func(a, b desc.ID) int { return cmp.Compare(a.OID, b.OID) })...)
	}
	return list
}

// inherits reports whether a relation is another, or a partition or child of it at any depth.
func (g *graph) inherits(child, ancestor types.OID) bool {
	r := g.Relation(child)
	return r != nil && (child == ancestor || slices.ContainsFunc(r.Parents, func(p types.OID) bool { return g.inherits(p, ancestor) }))
}

// plan returns the views to refresh.
func plan(s ext.Session, snapshot catalog.Snapshot, target string, downstream bool) ([]*desc.Relation, error) {
	g := &graph{Snapshot: snapshot, reads: map[desc.ID]bool{}}
	if target != "" {
		r, _, err := ext.Relation(s, target)
		if err != nil {
			return nil, err
		}
		if g.target = r.OID; !downstream {
			g.visit(r.ID())
			return g.order, nil
		}
	}
	for o := range snapshot.All(desc.ClassRelation) {
		if o.(*desc.Relation).Kind == desc.MatView {
			g.visit(o.ID())
		}
	}
	return slices.DeleteFunc(g.order, func(r *desc.Relation) bool {
		if target != "" {
			return !g.reads[r.ID()]
		}
		return !privilege.Inherits(snapshot, s.User().OID, r.Owner)
	}), nil
}

func build(s ext.Session, args ext.Row) (rows []ext.Row, err error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	views, err := plan(s, snapshot, args.Text(0), args.Bool(1))
	for i := 0; i < len(views) && err == nil; i++ {
		row, start, how := ext.Row{i + 1, views[i].OID, nil}, s.Host().Now(), ""
		if rows = append(rows, row); args.Bool(3) {
			continue
		}
		if args.Bool(2) && !views[i].View.Empty {
			how = "CONCURRENTLY "
		}
		name := ext.QualifiedName(snapshot, views[i])
		if _, err := s.Run(ext.Query{SQL: "REFRESH MATERIALIZED VIEW " + how + name}); err != nil {
			return nil, pgerr.Of(err).WithWhere("refreshing %s", name)
		}
		row[2] = s.Host().Now().Sub(start)
	}
	return rows, err
}
