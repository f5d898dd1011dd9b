package schemadiff

import (
	"slices"
	"strconv"

	"datapunk/catalog/desc"
	"datapunk/internal/textutil"
	"datapunk/types"
)

func constraintID(oid types.OID) desc.ID { return desc.ID{Class: desc.ClassConstraint, OID: oid} }

// validating makes VALIDATE CONSTRAINT the way from a constraint that is NOT VALID to this one.
func (o *object) validating(alter, name string) {
	o.alter = func(old *object) ([]string, bool) {
		return []string{alter + " VALIDATE CONSTRAINT " + name}, old.compared() == o.compared()+" NOT VALID"
	}
}

// addConstraint adds a table's constraint. One that recurses is added to the table's children too.
func (m *model) addConstraint(r *desc.Relation, oid types.OID, name string, rank rank, recurses bool) *object {
	o := m.addOnTable(constraintID(oid), "CONSTRAINT", name, r.OID, rank)
	table, name := m.relationName(r.OID), m.ident(name)
	o.definition = m.printed("constraint", oid)
	o.create = "ALTER TABLE " + textutil.When(!recurses && r.Partition != nil, "ONLY ") + table + " ADD CONSTRAINT " + name + " " + o.definition
	o.drop = "ALTER TABLE " + textutil.When(r.Partition == nil && len(r.Children) > 0, "ONLY ") + table + " DROP CONSTRAINT " + name
	o.naming.rename = "ALTER TABLE " + table + " RENAME CONSTRAINT " + name + " TO "
	o.validating("ALTER TABLE "+table, name)
	return o
}

func (m *model) constraints(r *desc.Relation) {
	for _, c := range r.Checks {
		if m.omits(r, constraintID(c.OID)) {
			continue
		}
		o := m.addConstraint(r, c.OID, c.Name, constraintRank, true)
		o.needs = mentioned(c.Expr, r.OID)
		if c.Inherited == 0 {
			continue
		}
		o.naming.rename, o.lineage = "", &lineage{table: r.OID, local: !c.Foreign && r.Bound == nil, partition: r.Bound != nil}
		for _, parent := range r.Parents {
			checks := m.catalog.Relation(parent).Checks
			if i := slices.IndexFunc(checks, func(k desc.Check) bool { return k.Name == c.Name }); i >= 0 {
				o.lineage.origins = append(o.lineage.origins, constraintID(checks[i].OID))
			}
		}
	}
	for _, u := range r.Uniques {
		o, index := m.addConstraint(r, u.OID, u.Name, constraintRank, false), m.catalog.Relation(u.Index)
		m.byID[index.ID()] = o
		m.comment(o, index.ID(), "INDEX "+m.relationName(index.OID))
		if u.Operators == nil || u.Period {
			m.storageParameters(o, "ALTER INDEX "+m.relationName(index.OID), index.Options, false)
		}
		m.indexProperties(o, index)
		for _, operator := range u.Operators {
			o.needs = append(o.needs, desc.ID{Class: desc.ClassOperator, OID: operator})
		}
	}
	for _, f := range r.ForeignKeys {
		if f.Guard || m.omits(r, constraintID(f.OID)) {
			continue
		}
		o := m.addConstraint(r, f.OID, f.Name, foreignKeyRank, true)
		o.needs = slices.Concat(columnIDs(r.OID, f.Columns), columnIDs(f.Target, f.Keys), []desc.ID{relationID(f.Index)})
		if f.Parent != 0 {
			o.lineage = &lineage{table: r.OID, origins: []desc.ID{constraintID(f.Parent)}, automatic: true, partition: true}
		}
	}
}

func (m *model) index(r *desc.Relation) {
	table := m.catalog.Relation(r.Index.Table)
	if table == nil || r.Index.Invalid && table.Partition == nil { // as in pg_dump
		return
	}
	o := m.addPlaced(r, "INDEX", desc.Placed{Name: r.Name, Schema: r.Schema}, "", indexRank)
	o.create, o.with, o.owner = m.printed("index", r.OID), table.ID(), table.Owner
	o.naming.schema, o.naming.evidence = 0, m.relationName(table.OID)
	m.indexProperties(o, r)
}

// indexProperties adds the dependencies and attributes of an index to its object, which may be a constraint.
func (m *model) indexProperties(o *object, r *desc.Relation) {
	x, name := r.Index, m.relationName(r.OID)
	o.needs = append(mentioned(x.Predicate, x.Table), columnIDs(x.Table, x.Include)...)
	o.survivesRetype = x.Predicate == "" && x.Method == "btree"
	for i, k := range x.Keys {
		o.needs = append(append(o.needs, mentioned(k.Expr, x.Table)...), columnID(x.Table, k.Column),
			desc.ID{Class: desc.ClassOpClass, OID: k.OpClass}, desc.ID{Class: desc.ClassCollation, OID: k.Collation})
		o.survivesRetype = o.survivesRetype && k.Expr == "" && k.OpClassName == ""
		if k.Statistics != nil && *k.Statistics >= 0 {
			alter := "ALTER INDEX " + name + " ALTER COLUMN " + strconv.Itoa(i+1) + " SET STATISTICS "
			o.set("statistics "+strconv.Itoa(i), alter+strconv.Itoa(int(*k.Statistics)), alter+"-1")
		}
	}
	if method := m.catalog.Find(desc.Lookup{Class: desc.ClassAccessMethod, Name: x.Method}); method != nil {
		o.needs = append(o.needs, method.ID())
	}
	m.inTablespace(o, "ALTER INDEX "+name, r.Space)
	alter := "ALTER TABLE " + m.relationName(x.Table)
	if x.Clustered {
		o.set("clustered", alter+" CLUSTER ON "+m.ident(r.Name), "")
	}
	if x.Replica {
		o.set("replica identity", alter+" REPLICA IDENTITY USING INDEX "+m.ident(r.Name), "")
	}
	if x.Parent != 0 {
		parent := m.relationName(x.Parent)
		o.lineage = &lineage{table: x.Table, origins: []desc.ID{relationID(x.Parent)}, local: true, partition: true}
		link := m.addPart(o, linkID(r.OID, 0), "parent "+parent, indexLinkRank)
		link.create = "ALTER INDEX " + parent + " ATTACH PARTITION " + name
		link.needs = []desc.ID{relationID(x.Parent), linkID(x.Table, 0)}
	}
}
