package store

import (
	"strings"
	"sync"
	"sync/atomic"

	"datapunk/catalog/desc"
	"datapunk/internal/sliceutil"
	"datapunk/types"
)

// This file marks what a change of the catalog affects, for Dependencies to compare.
//
// Relations and types have a stamp each, and routines have one for each name. Any other change, such as that of an
// operator, a privilege on a routine or a role, gives the state a new epoch, on which everything depends.

// stamps numbers changes over all states, so that equal stamps mean the same change.
var stamps atomic.Uint64

// routineName identifies all overloads of a routine.
type routineName struct {
	schema types.OID
	name   string
}

// overloads describes the routines of one name. It is zero if there are none.
type overloads struct {
	count int
	stamp uint64
}

// countOverloads counts a routine when it is put (1) or removed (-1), after noteChange.
func (st *state) countOverloads(o desc.Object, by int) {
	f, ok := o.(*desc.Function)
	if !ok {
		return
	}
	name := routineName{f.Schema, f.Name}
	if now := st.overloads.At(name); now.count+by > 0 {
		st.overloads.Set(name, overloads{now.count + by, now.stamp})
	} else {
		st.overloads.Delete(name)
	}
}

// noteChange updates the stamps for an object that is put or removed.
func (st *state) noteChange(o desc.Object) {
	c, temporary := stamping{st: st, stamp: stamps.Add(1)}, false
	switch o := o.(type) {
	case *desc.Statistics:
		st.stampFamily(st.relation(o.Relation), c.stamp)
		return
	case *desc.Relation:
		temporary = o.Persistence == desc.Temp
	case *desc.Schema:
		temporary = o.Temp
	}
	tracked := c.object(o)
	if !tracked {
		st.epoch = c.stamp
	}
	if !tracked || !temporary || c.reached != nil {
		st.definitions = &sync.Map{}
	}
}

// stamping applies the stamp of one change.
type stamping struct {
	st      *state
	stamp   uint64
	reached map[desc.ID]bool // the dependents that have it
}

// object stamps an object, and everything that is built on it as a type or routine: a plan may have got it from there
// without looking it up. It returns false if one of them is not tracked.
func (c *stamping) object(o desc.Object) (tracked bool) {
	st := c.st
	switch o := o.(type) {
	case *desc.Relation:
		st.stampFamily(o, c.stamp)
		return o.OID >= desc.FirstUser && o.Dataflow == nil && c.typeDependents(o)
	case *desc.Type:
		st.stamps.Set(o.OID, c.stamp)
		st.routinesAndTypes = c.stamp
		// A leading underscore may rename the array type of another type.
		return o.OID >= desc.FirstUser && !strings.HasPrefix(o.Name, "_") && c.typeDependents(o)
	case *desc.Function:
		name := routineName{o.Schema, o.Name}
		st.overloads.Set(name, overloads{st.overloads.At(name).count, c.stamp})
		st.routinesAndTypes = c.stamp
		return o.OID >= desc.FirstUser && c.dependents(o.ID())
	case *desc.StatisticsObject:
		st.stampFamily(st.relation(o.Relation), c.stamp)
		return true
	case *desc.TriggerDef:
		st.stampFamily(st.relation(o.Table), c.stamp)
		return true
	case *desc.Schema:
		return o.Temp
	case *desc.Comment:
		return len(o.Labels) == 0
	case *desc.Database: // Dependencies compares its database's descriptor itself
		return true
	}
	return false
}

// typeDependents stamps the dependents of a type or row type, and of its array type.
func (c *stamping) typeDependents(o desc.Object) (tracked bool) {
	return sliceutil.All(typesOf(o), func(oid types.OID) bool { return c.dependents(desc.ID{Class: desc.ClassType, OID: oid}) })
}

// dependents stamps the objects that need a type or routine.
func (c *stamping) dependents(on desc.ID) (tracked bool) {
	if c.st.dependents.Len(on) == 0 {
		return true
	}
	if c.st.routinesAndTypes = c.stamp; c.reached == nil {
		c.reached = map[desc.ID]bool{}
	}
	for id := range c.st.dependents.In(on) {
		if o := c.st.objects.at(id); o != nil && !c.reached[id] {
			if c.reached[id] = true; !c.object(o) {
				return false
			}
		}
	}
	return true
}

// stampFamily stamps a relation, which may be nil, the table of an index, and their ancestors.
func (st *state) stampFamily(r *desc.Relation, stamp uint64) {
	if r == nil || r.OID < desc.FirstUser || st.stamps.At(r.OID) == stamp {
		return
	}
	st.stamps.Set(r.OID, stamp)
	if r.Index != nil {
		st.stampFamily(st.relation(r.Index.Table), stamp)
	}
	for _, parent := range r.Parents {
		st.stampFamily(st.relation(parent), stamp)
	}
}
