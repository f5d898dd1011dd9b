package schemadiff

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
)

// planner decides what happens to each object of two models whose objects have the same names.
type planner struct {
	from, to *model
	// original is the old model before the renames.
	original *model
	renames  []Step

	dependents map[*object][]*object
	// dropped are the old objects that are missing in the new model, or are created again. retyped are old columns.
	dropped, retyped map[*object]bool
	// rebuilds is set if a column changes its type under a view that keeps the rows of dropped partitions.
	rebuilds bool

	actions []*action
	drops   map[*object]*action // by old object
	changes map[*object]*action // by new object
}

func newPlanner(from, to *model) *planner {
	return &planner{from: from, to: to, original: from, dependents: map[*object][]*object{}, dropped: map[*object]bool{},
		retyped: map[*object]bool{}, drops: map[*object]*action{}, changes: map[*object]*action{}}
}

func (p *planner) plan() *planner {
	p.markDropped()
	for _, o := range p.from.objects {
		if p.dropped[o] {
			p.planDrop(o)
		}
	}
	for _, n := range p.to.objects {
		if old := p.kept(n); old != nil {
			p.planAlter(old, n)
		} else {
			p.planCreate(n)
		}
	}
	p.addEdges()
	return p
}

// kept returns the old object that becomes a new one without being dropped, or nil.
func (p *planner) kept(n *object) *object {
	if n == nil || p.dropped[p.from.byKey[n.key]] {
		return nil
	}
	return p.from.byKey[n.key]
}

func (p *planner) markDropped() {
	for _, o := range p.from.objects {
		for _, id := range append(slices.Clip(o.needs), o.with) {
			if on := p.from.find(id); on != nil && on != o {
				p.dependents[on] = append(p.dependents[on], o)
			}
		}
	}
	for _, o := range p.from.objects {
		n := p.to.byKey[o.key]
		if n == nil {
			p.drop(o)
		} else if _, ok := n.alterFrom(o); !ok {
			p.drop(o)
		} else if o.column != nil && o.column.typeClause != n.column.typeClause {
			p.retype(o)
		}
	}
	// The indexes of a partitioned table and of its remaining partitions can only be dropped together.
	for count := -1; count != len(p.dropped); {
		count = len(p.dropped)
		for _, o := range p.from.objects {
			if parent := p.parentIndex(o); parent != nil && (p.dropped[o] || p.dropped[parent]) {
				p.drop(o)
				p.drop(parent)
			}
		}
	}
}

// drop marks an object, its parts, and the dependents that can be created again without loss.
func (p *planner) drop(o *object) {
	if p.dropped[o] {
		return
	}
	p.dropped[o] = true
	for _, d := range p.dependents[o] {
		if d.with == o.id || !d.holdsData {
			p.drop(d)
		}
	}
}

func (p *planner) retype(column *object) {
	p.retyped[column] = true
	for _, d := range p.dependents[column] {
		if n := p.to.byKey[d.key]; d.rank == viewRank && d.lossy && n != nil && n.id == d.id {
			p.rebuilds = true
		} else if !d.survivesRetype && !d.holdsData {
			p.drop(d)
		}
	}
}

// staysLinked reports whether an old part's table keeps a parent, whose changes then reach it.
func (p *planner) staysLinked(o *object) bool {
	for i := 0; o != nil && o.lineage != nil; i++ {
		link := p.from.byID[linkID(o.lineage.table, i)]
		if link == nil || !p.dropped[link] {
			return link != nil
		}
	}
	return false
}

// parentIndex returns the index that an old one stays attached to, or nil.
func (p *planner) parentIndex(o *object) *object {
	if o.lineage == nil || !o.lineage.partition || !o.lineage.local || !p.staysLinked(o) {
		return nil
	}
	return p.from.find(o.lineage.origins[0])
}

// droppedWith returns the outermost object whose DROP also drops an old one. It may be the object itself.
func (p *planner) droppedWith(o *object) *object {
	outer := p.from.byID[o.with]
	if parent := p.parentIndex(o); parent != nil {
		outer = parent
	} else if d, ok := o.source.(*desc.Relation); ok && o.rank == sequenceRank && d.Owned != nil {
		outer = p.from.byID[*d.Owned]
	}
	if outer == nil || !p.dropped[outer] {
		return o
	}
	return p.droppedWith(outer)
}

func (p *planner) planDrop(o *object) {
	// A part that needs another dropped object goes first, since tables may refer to each other in circles.
	if outer := p.droppedWith(o); outer != o && (o.holdsData || o.lineage != nil || !slices.ContainsFunc(o.needs, func(id desc.ID) bool {
		on := p.from.find(id)
		return p.dropped[on] && p.droppedWith(on) != outer
	})) {
		p.drops[o] = p.dropAction(outer)
		return
	}
	p.dropAction(o)
}

func (p *planner) dropAction(o *object) *action {
	if p.drops[o] != nil {
		return p.drops[o]
	}
	a := p.newAction(o, true)
	p.drops[o] = a
	if o.lineage == nil || !o.lineage.partition || !p.staysLinked(o) {
		a.add(o.lossy, o.drop)
	}
	if o.id.Class == desc.ClassDefaultGrants || o.id.Class == desc.ClassParameter { // these are nothing but privileges
		initial := *o.acl
		initial.grants = o.initialGrants()
		a.add(false, initial.from(o.acl.grants, nil)...)
	}
	return a
}

// inherited reports whether a statement on a parent table creates or alters a new part.
func (p *planner) inherited(n *object) bool {
	if n.lineage == nil || n.lineage.automatic || n.lineage.local {
		return n.lineage != nil && n.lineage.automatic
	}
	for i := 0; ; i++ {
		link := p.to.byID[linkID(n.lineage.table, i)]
		if link == nil || p.kept(link) != nil || link.inlined && p.kept(p.to.byID[link.with]) == nil {
			return link != nil
		}
	}
}

// createdWith returns the outermost object whose statement also creates a new one. It may be the object itself.
func (p *planner) createdWith(n *object) *object {
	outer := p.to.byID[n.with]
	if outer == nil || p.kept(n) != nil || p.kept(outer) != nil {
		return n
	}
	addedColumn := outer.column != nil && outer.create != "" && p.createdWith(outer) == outer && !p.inherited(outer)
	if n.inlined || addedColumn && n.id.Class == defaultClass && n.drop != "" {
		return p.createdWith(outer)
	}
	return n
}

func (p *planner) planCreate(n *object) {
	a := p.newAction(n, false)
	p.changes[n], a.creates = a, true
	if p.createdWith(n) == n && !p.inherited(n) {
		a.add(false, n.create)
	}
	for _, attribute := range n.attributes {
		if !attribute.inlined {
			a.add(false, attribute.set)
		}
	}
	if n.acl != nil {
		a.add(false, n.acl.from(n.initialGrants(), p.from.defaultGrantees(n))...)
	}
}

func (p *planner) planAlter(old, n *object) {
	a := p.newAction(n, false)
	p.changes[n] = a
	if sql, _ := n.alterFrom(old); n.lineage == nil || !p.staysLinked(old) || n.column == nil && n.lineage.local {
		a.add(p.retyped[old] && old.lossy && n.column.losesFrom(old.column), sql...)
	}
	if ownership := p.to.byID[desc.ID{Class: ownershipClass, OID: n.id.OID}]; n.rank == sequenceRank && p.kept(ownership) != nil {
		// The sequence follows its table's owner.
		a.follows = p.to.find(ownership.needs[0])
		*old.attribute("owner") = *n.attribute("owner")
	}
	a.add(false, n.attributesFrom(old)...)
	if n.acl != nil && old.acl != nil {
		grants := old.acl.grants
		if old.acl.owner == 0 { // a schema that a rename has created
			a.add(false, n.acl.from(n.acl.usual(), p.from.defaultGrantees(n))...)
			return
		} else if old.acl.owner != n.acl.owner {
			grants = privilege.Reowned(grants, old.acl.owner, n.acl.owner)
		}
		a.add(false, n.acl.from(grants, nil)...)
	}
}
