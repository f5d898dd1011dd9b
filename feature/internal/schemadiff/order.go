package schemadiff

import (
	"cmp"
	"container/heap"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/types"
)

// action is the statements that drop, create or alter one object: a node of the dependency graph.
type action struct {
	object         *object
	drops, creates bool
	steps          []Step
	// follows is a new object whose action has to come first, besides those that the object needs.
	follows *object

	number     int
	successors []*action
	waiting    int // predecessors that have not run
	queued     bool
}

func (p *planner) newAction(o *object, drops bool) *action {
	a := &action{object: o, drops: drops, number: len(p.actions)}
	p.actions = append(p.actions, a)
	return a
}

func (a *action) add(destructive bool, statements ...string) {
	for _, sql := range statements {
		if sql != "" {
			a.steps = append(a.steps, Step{SQL: sql, Destructive: destructive})
		}
	}
}

func precede(first, second *action) {
	if first != nil && second != nil && first != second {
		first.successors = append(first.successors, second)
		second.waiting++
	}
}

func (p *planner) addEdges() {
	for _, o := range p.from.objects {
		leaves := cmp.Or(p.drops[o], p.changes[p.to.byKey[o.key]]) // when it stops needing its dependencies
		for _, id := range append(slices.Clip(o.needs), o.with) {
			on := p.from.find(id)
			if precede(leaves, p.drops[on]); p.retyped[on] {
				precede(p.drops[o], p.changes[p.to.byKey[on.key]])
			}
		}
		for _, id := range o.after {
			precede(p.drops[o], p.drops[p.from.find(id)])
		}
		if o.lineage != nil {
			p.addLineageEdges(o)
		}
	}
	for _, n := range p.to.objects {
		host := p.createdWith(n)
		ids := slices.Concat(n.needs, n.after)
		if n.lineage != nil && !n.lineage.local {
			ids = append(ids, n.lineage.origins...)
		}
		for _, id := range ids {
			if on := p.to.find(id); on != nil && p.createdWith(on) != host {
				precede(p.changes[on], p.changes[host])
			}
		}
		precede(p.changes[p.to.byID[n.with]], p.changes[n])
		precede(p.changes[p.changes[n].follows], p.changes[n])
		precede(p.drops[p.from.byKey[n.key]], p.changes[host])
	}
}

// addLineageEdges orders the drop of an inherited part and those of its origins.
func (p *planner) addLineageEdges(o *object) {
	for _, id := range o.lineage.origins {
		switch origin := p.drops[p.from.find(id)]; {
		case !p.staysLinked(o): // the table leaves its parent first
			unlink := p.drops[p.from.byID[linkID(o.lineage.table, 0)]]
			precede(unlink, origin)
			precede(unlink, p.drops[o])
		case o.lineage.partition:
			precede(p.drops[o], origin)
		default: // the parent's ONLY leaves the child's
			precede(origin, p.drops[o])
		}
	}
}

// compareActions puts drops first, since they free names.
func compareActions(a, b *action) int {
	switch {
	case a.drops && b.drops:
		return cmp.Or(cmp.Compare(b.object.rank, a.object.rank), a.number-b.number)
	case a.drops != b.drops:
		return a.number - b.number // they were planned first
	}
	return cmp.Or(cmp.Compare(a.object.rank, b.object.rank), a.number-b.number)
}

// readyActions is a heap.
type readyActions []*action

func (h readyActions) Len() int           { return len(h) }
func (h readyActions) Less(i, j int) bool { return compareActions(h[i], h[j]) < 0 }
func (h readyActions) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *readyActions) Push(a any)        { *h = append(*h, a.(*action)) }
func (h *readyActions) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

// sorted orders the actions by Kahn's algorithm. A cycle is broken at its first action by rank.
func (p *planner) sorted() (order []*action) {
	var ready readyActions
	enqueue := func(a *action) {
		if !a.queued {
			a.queued = true
			heap.Push(&ready, a)
		}
	}
	for _, a := range p.actions {
		if a.waiting == 0 {
			enqueue(a)
		}
	}
	byRank := slices.SortedFunc(slices.Values(p.actions), compareActions)
	for len(order) < len(p.actions) {
		for ; len(ready) == 0; byRank = byRank[1:] {
			enqueue(byRank[0])
		}
		a := heap.Pop(&ready).(*action)
		order = append(order, a)
		for _, next := range a.successors {
			if next.waiting--; next.waiting == 0 {
				enqueue(next)
			}
		}
	}
	return order
}

// steps returns all statements in order. It may be called once.
func (p *planner) steps() []Step {
	steps, bodiesChecked := p.renames, true
	if p.rebuilds {
		steps = append(steps, Step{SQL: "SET LOCAL datapunk.rebuild_dependents = on"})
	}
	var refreshes []Step
	for _, a := range p.sorted() {
		label := p.originalLabel(a.object)
		if f, ok := a.object.source.(*desc.Function); ok && bodiesChecked && !a.drops && f.Body == nil && f.Aggregate == nil &&
			len(a.steps) > 0 && (a.creates || p.kept(a.object).create != a.object.create) {
			// The dependencies of a body in a string are unknown.
			steps, bodiesChecked = append(steps, Step{SQL: "SET LOCAL check_function_bodies = off"}), false
		}
		for _, step := range a.steps {
			step.Object, step.Partition = label, p.partitionOf(a)
			steps = append(steps, step)
		}
		if r, ok := a.object.source.(*desc.Relation); ok && a.creates && a.object.id == r.ID() && r.Kind == desc.MatView && !r.View.Empty {
			refreshes = append(refreshes, Step{Object: label, SQL: "REFRESH " + a.object.target})
		}
	}
	return append(steps, refreshes...)
}

// originalLabel returns an object's label before the renames, or its new label if it is created.
func (p *planner) originalLabel(o *object) string {
	if old := p.from.byKey[o.label]; old != nil && p.original.byID[old.id] != nil {
		return p.original.byID[old.id].label
	}
	return o.label
}

// partitionOf returns Step.Partition for an action.
func (p *planner) partitionOf(a *action) types.OID {
	in := p.to
	if a.drops {
		in = p.from
	}
	for _, o := range []*object{a.object, in.byID[a.object.with]} {
		if o != nil && o.lineage != nil && o.lineage.partition {
			return o.lineage.table
		}
	}
	return 0
}
