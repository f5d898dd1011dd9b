package schemadiff

import (
	"reflect"
	"slices"
	"strings"
	"sync"

	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/maputil"
	"datapunk/internal/textutil"
	"datapunk/types"
)

// PartCache holds the printed columns, constraints and policies of large tables, so that the script of such a table can be assembled
// without printing it again. An entry is validated against the snapshot at each use, so nothing needs to invalidate it. The zero value
// is empty, and it is safe for concurrent use.
type PartCache struct {
	mu     sync.Mutex
	tables map[tableKey]map[desc.ID]*printedPart // a user removes a table, and puts it back when it is done
	count  int                                   // of the parts
}

// maxCachedParts limits a PartCache to about 10 MB.
const maxCachedParts = 16 << 10

// tableKey has the properties of a table on which the text of all its parts depends.
type tableKey struct {
	database, table, owner, ofType types.OID
	name                           string
	isPartition                    bool
	level                          compat.Level
}

// printedPart is what a part contributes to the script of its table.
type printedPart struct {
	listing    string    // see column.listing
	statements []*object // they have only what ordering needs
	tableNeeds []desc.ID // what the listing needs

	// The text is valid while these are unchanged.
	descriptor any
	comment    *desc.Comment
	references []reference
}

// reference identifies the way in which an object that a part mentions is printed. It is comparable.
type reference struct {
	id      desc.ID
	name    string // of a role, of a column of the same table, or of another object's schema
	version any
}

// take removes the parts of a table from the cache, and returns them.
func (c *PartCache) take(key tableKey) map[desc.ID]*printedPart {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.remove(key)
}

func (c *PartCache) remove(key tableKey) map[desc.ID]*printedPart {
	parts := c.tables[key]
	c.count -= len(parts)
	delete(c.tables, key)
	return parts
}

// put stores the parts of a table, and evicts other tables at random to make room.
func (c *PartCache) put(key tableKey, parts map[desc.ID]*printedPart) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remove(key)
	for other := range c.tables {
		if c.count+len(parts) <= maxCachedParts {
			break
		}
		c.remove(other)
	}
	c.count += len(parts)
	maputil.Put(&c.tables, key, parts)
}

// script returns the script of some descriptors of a model's snapshot. It caches the parts of the large tables among them.
func (c *PartCache) script(of *model, scope, large []desc.ID) (string, error) {
	keyOf := func(r *desc.Relation) tableKey {
		return tableKey{of.catalog.Database(), r.OID, r.Owner, r.OfType, of.relationName(r.OID), r.Bound != nil, of.catalog.Level()}
	}
	source := of.reader
	source.omitted = partSet{parts: make(map[desc.ID]*printedPart, len(of.omitted.parts))}
	for _, table := range large {
		r := of.catalog.Relation(table.OID)
		cached := c.take(keyOf(r))
		for id, descriptor := range independentParts(r) {
			if part := cached[id]; part != nil && reflect.DeepEqual(part.descriptor, descriptor) && part.comment == of.catalog.Comment(id) &&
				!slices.ContainsFunc(part.references, func(was reference) bool { return was != of.referenceTo(was.id, r) }) {
				part.descriptor, source.omitted.parts[id] = descriptor, part // which releases the earlier version of the table
			}
		}
	}
	m, err := source.read(of.catalog, scope)
	if err != nil {
		return "", err
	}
	p := newPlanner(&model{}, m).plan()
	script := p.script()
	for _, table := range large {
		r := of.catalog.Relation(table.OID)
		parts := make(map[desc.ID]*printedPart, len(source.omitted.parts)/len(large))
		for id, descriptor := range independentParts(r) {
			if part := source.omitted.parts[id]; part != nil {
				parts[id] = part
			} else if part = m.printedPart(p, r, id, descriptor); part != nil {
				parts[id] = part
			}
		}
		c.put(keyOf(r), parts)
	}
	return script, nil
}

// printedPart extracts a part of a table from the plan that creates the model. It returns nil if the part cannot be cached.
func (m *model) printedPart(p *planner, r *desc.Relation, id desc.ID, descriptor any) *printedPart {
	part, objects := &printedPart{descriptor: descriptor, comment: m.catalog.Comment(id)}, []*object{m.byID[id]}
	var mentions []desc.ID
	var roles []types.OID
	switch d := descriptor.(type) {
	case *desc.Column:
		part.listing = objects[0].column.listing
		if o := m.byID[desc.ID{Class: defaultClass, OID: r.OID, Sub: id.Sub}]; o != nil {
			objects = append(objects, o)
		}
		for _, g := range d.Grants {
			roles = append(roles, g.Grantee, g.Grantor)
		}
	case *desc.Policy:
		mentions, roles = mentioned(d.Using+d.Check, r.OID), d.Roles
	}
	text := part.listing
	for _, o := range objects {
		needs := slices.DeleteFunc(slices.Clone(o.needs), func(on desc.ID) bool { return on.OID < desc.FirstUser })
		if mentions = append(mentions, needs...); o.inlined {
			part.tableNeeds = append(part.tableNeeds, slices.DeleteFunc(needs, func(on desc.ID) bool { return on.OID == r.OID })...)
			needs = nil
		}
		if sql := textutil.Join(p.changes[o].steps, ";\n", func(step Step) string { return step.SQL }); sql != "" {
			part.statements = append(part.statements, &object{label: o.label, id: o.id, rank: o.rank, with: r.ID(), create: sql, needs: needs})
			text += sql
		}
	}
	if strings.Contains(text, "::regnamespace") || strings.Contains(text, "::regrole") { // such constants make no dependency
		return nil
	}
	for _, role := range roles {
		mentions = append(mentions, desc.ID{Class: desc.ClassRole, OID: role})
	}
	for _, on := range mentions {
		part.references = append(part.references, m.referenceTo(on, r))
	}
	return part
}

// referenceTo returns the current state of an object that a part of a table mentions.
func (m *model) referenceTo(id desc.ID, table *desc.Relation) reference {
	ref, schema := reference{id: id}, types.OID(0)
	switch {
	case id.Class == desc.ClassRole:
		ref.name = m.roleName(id.OID)
	case id.Class == desc.ClassRelation && id.OID == table.OID:
		if id.Sub > 0 && int(id.Sub) <= len(table.Columns) {
			c := &table.Columns[id.Sub-1]
			ref.name, ref.version = c.Name, m.catalog.Type(c.Type)
		}
	case id.Class == desc.ClassType:
		if t := m.catalog.Type(id.OID); t != nil {
			ref.version, schema = t, t.Schema
		}
	default:
		if o := m.catalog.Get(id.Class, id.OID); o != nil {
			ref.version, schema = o, o.Lookup().Namespace
		}
	}
	if schema != 0 {
		ref.name = m.catalog.Schema(schema).Name
	}
	return ref
}

// addPrinted adds the statements of a cached part of a table. The model can then be printed, but not compared.
func (m *model) addPrinted(table *desc.Relation, part *printedPart) {
	o := m.byID[table.ID()]
	o.after, m.objects = append(o.after, part.tableNeeds...), append(m.objects, part.statements...)
}
