package schemadiff

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/types"
)

var relationKinds = map[desc.RelKind]string{desc.Table: "TABLE", desc.ForeignTable: "FOREIGN TABLE", desc.ViewKind: "VIEW",
	desc.MatView: "MATERIALIZED VIEW", desc.CompositeRel: "TYPE", desc.SequenceKind: "SEQUENCE", desc.Index: "INDEX"}

func (m *model) relation(r *desc.Relation) {
	switch {
	case holder(m.catalog, r.ID()) != r.ID(): // read with its table
	case r.Kind == desc.Index:
		m.index(r)
	case r.Kind == desc.SequenceKind:
		m.sequence(r)
	case r.Kind == desc.CompositeRel:
		m.composite(r)
	case r.View != nil:
		m.view(r)
	default:
		m.table(r)
	}
}

// addRelation adds what tables, views, sequences and composite types have in common.
func (m *model) addRelation(r *desc.Relation, rank rank) *object {
	o := m.addPlaced(r, relationKinds[r.Kind], desc.Placed{Name: r.Name, Schema: r.Schema, Owner: r.Owner}, "", rank)
	name, rowType := m.relationName(r.OID), desc.ID{Class: desc.ClassType, OID: r.RowType}
	if r.RowType != 0 {
		m.byID[rowType], m.byID[desc.ID{Class: desc.ClassType, OID: r.RowArray}] = o, o
	}
	switch r.Kind {
	case desc.CompositeRel:
		o.acl = m.acl('T', r.Owner, system.GrantsOn(m.catalog, rowType), o.target)
		m.comment(o, rowType, o.target)
	case desc.SequenceKind:
		o.acl = m.acl('s', r.Owner, r.Grants, o.target)
	default:
		o.acl = m.acl('r', r.Owner, r.Grants, "TABLE "+name)
	}
	return o
}

func (m *model) table(r *desc.Relation) {
	o := m.addRelation(r, tableRank)
	name, alter := m.relationName(r.OID), "ALTER "+o.target
	o.holdsData, o.lossy = r.Kind == desc.Table, r.Kind == desc.Table
	columns := m.columns(r, o)
	body := " (\n    " + strings.Join(columns, ",\n    ") + "\n)"
	if columns == nil {
		body = " ()"
	}
	if r.OfType != 0 {
		body = " OF " + m.typeName(r.OfType, -1)
		o.setInline("type", alter+body, alter+" NOT OF")
		o.after = append(o.after, desc.ID{Class: desc.ClassType, OID: r.OfType})
	}
	if r.Bound == nil && len(r.Parents) > 0 {
		body += " INHERITS (" + list(sliceutil.Map(r.Parents, m.relationName)...) + ")"
	}
	var fixed string
	if r.Partition != nil {
		fixed = " PARTITION BY " + m.printed("partition key", r.OID)
		for _, k := range r.Partition.Keys {
			o.needs = append(append(o.needs, desc.MentionedParts(k.Expr)...), desc.ID{Class: desc.ClassOpClass, OID: k.OpClass})
		}
	}
	if r.Source != nil {
		server := desc.ID{Class: desc.ClassForeignServer, OID: r.Source.Server}
		fixed, o.needs = " SERVER "+m.nameOf(server.Class, server.OID), append(o.needs, server)
	}
	o.definition = o.target + fixed
	if r.Source != nil {
		fixed += m.genericOptions(o, alter, r.Source.Options)
	}
	if r.Persistence == desc.Unlogged {
		o.setInline("persistence", alter+" SET UNLOGGED", alter+" SET LOGGED")
	}
	prefix := "CREATE " + textutil.When(r.Persistence == desc.Unlogged, "UNLOGGED ") + relationKinds[r.Kind] + " " + name
	if r.Persistence == desc.Temp {
		prefix = "CREATE TEMPORARY TABLE " + m.ident(r.Name)
	}
	o.create = prefix + body + fixed + m.storageClauses(r, o)
	if r.Secured {
		o.set("row security", alter+" ENABLE ROW LEVEL SECURITY", alter+" DISABLE ROW LEVEL SECURITY")
	}
	if r.Forced {
		o.set("forced row security", alter+" FORCE ROW LEVEL SECURITY", alter+" NO FORCE ROW LEVEL SECURITY")
	}
	if identity, ok := map[byte]string{'f': "FULL", 'n': "NOTHING", 'i': ""}[r.Replica]; ok && r.Kind == desc.Table { // an index sets itself
		o.set("replica identity", textutil.When(identity != "", alter+" REPLICA IDENTITY "+identity), alter+" REPLICA IDENTITY DEFAULT")
	}
	m.constraints(r)
	m.rules(r)
	m.policies(r)
	m.links(r, o)
}

// storageClauses returns USING, WITH and TABLESPACE of a table or materialized view, and adds them as attributes.
func (m *model) storageClauses(r *desc.Relation, o *object) (clauses string) {
	alter := "ALTER " + o.target
	if r.Method >= desc.FirstUser {
		method := m.nameOf(desc.ClassAccessMethod, r.Method)
		clauses, o.after = " USING "+method, append(o.after, desc.ID{Class: desc.ClassAccessMethod, OID: r.Method})
		o.setInline("method", alter+" SET ACCESS METHOD "+method, alter+" SET ACCESS METHOD heap")
	}
	clauses += m.storageParameters(o, alter, r.Options, true)
	m.inTablespace(o, alter, r.Space)
	if slices.ContainsFunc(r.Indexes, func(oid types.OID) bool { return m.catalog.Relation(oid).Index.Clustered }) {
		o.set("clustered", "", alter+" SET WITHOUT CLUSTER") // the index sets it
	}
	return clauses
}

func (m *model) inTablespace(o *object, alter string, space types.OID) {
	if space != 0 {
		o.set("tablespace", alter+" SET TABLESPACE "+m.nameOf(desc.ClassTablespace, space), alter+" SET TABLESPACE pg_default")
	}
}

func linkID(table types.OID, parent int) desc.ID {
	return desc.ID{Class: linkClass, OID: table, Sub: int16(parent)}
}

// links adds an object for each parent of a table. A link follows the parts that the child needs to have beforehand.
func (m *model) links(r *desc.Relation, table *object) {
	for i, oid := range r.Parents {
		parent, child := m.relationName(oid), m.relationName(r.OID)
		o := m.addPart(table, linkID(r.OID, i), "parent "+parent, linkRank)
		o.needs = []desc.ID{relationID(oid)}
		o.create, o.drop = "ALTER TABLE "+child+" INHERIT "+parent, "ALTER TABLE "+child+" NO INHERIT "+parent
		if o.inlined = r.Bound == nil; o.inlined {
			table.after = append(table.after, relationID(oid))
		} else {
			bound := m.expression(system.Marked(system.BoundOf, r.OID, "").(string), r.OID)
			o.create, o.drop = "ALTER TABLE "+parent+" ATTACH PARTITION "+child+" "+bound, "ALTER TABLE "+parent+" DETACH PARTITION "+child
		}
		for n := range r.Columns {
			o.after = append(o.after, columnID(r.OID, int16(n+1)))
		}
		for _, c := range r.Checks {
			o.after = append(o.after, constraintID(c.OID))
		}
		for _, index := range r.Indexes {
			o.after = append(o.after, relationID(index))
		}
		if o.inlined { // CREATE TABLE cannot wait for its own parts, and ALTER TABLE has its rank
			o.after = nil
		}
	}
}

func (m *model) composite(r *desc.Relation) {
	o := m.addRelation(r, typeRank)
	o.definition, o.holdsData = "composite "+o.target, true
	o.create = "CREATE " + o.target + " AS (" + list(m.columns(r, o)...) + ")"
}

func (m *model) view(r *desc.Relation) {
	o := m.addRelation(r, viewRank)
	o.needs = needed(r.Depends)
	m.columns(r, o)
	query := " AS\n" + m.printed("view", r.OID)
	if r.Kind == desc.MatView {
		o.definition, o.lossy = o.target+query, r.KeepsDropped()
		o.create = "CREATE " + o.target + m.storageClauses(r, o) + query + "\n  WITH NO DATA"
		return
	}
	options := r.Options
	if check := map[byte]string{'l': "local", 'c': "cascaded"}[r.View.Check]; check != "" && !slices.Contains(options, "check_option="+check) {
		options = append(slices.Clip(options), "check_option="+check)
	}
	o.create = "CREATE " + o.target + m.storageParameters(&object{}, "", options, true) + query
	for _, c := range r.Columns {
		o.shape = append(o.shape, m.ident(c.Name)+" "+m.typeName(c.Type, c.Mod)+m.collate(c.Collation, c.Type))
	}
	o.alter = o.replaceIfExtended
	m.rules(r)
}

var enabledWords = map[byte]string{'D': "DISABLE", 'R': "ENABLE REPLICA", 'A': "ENABLE ALWAYS"}

// addOnTable adds a constraint, rule, trigger or policy.
func (m *model) addOnTable(id desc.ID, kind, name string, table types.OID, rank rank) *object {
	o := m.add(id, strings.ToLower(kind)+" "+m.relationName(table)+"."+m.ident(name), rank)
	o.target, o.with, o.owner = kind+" "+m.ident(name)+" ON "+m.relationName(table), relationID(table), m.catalog.Relation(table).Owner
	o.drop = "DROP " + o.target
	o.naming = &naming{name: name, rename: "ALTER " + o.target + " RENAME TO ", evidence: m.relationName(table)}
	m.comment(o, id, o.target)
	return o
}

// firing adds the attribute that says when a rule or trigger fires.
func (m *model) firing(o *object, kind string, enabled byte) {
	if word := enabledWords[enabled]; word != "" {
		alter, name := "ALTER TABLE "+m.relationName(o.with.OID)+" ", " "+kind+" "+m.ident(o.naming.name)
		o.set("enabled", alter+word+name, alter+"ENABLE"+name)
	}
}

func (m *model) rules(r *desc.Relation) {
	for _, rule := range r.Rules {
		o := m.addOnTable(desc.ID{Class: desc.ClassRewrite, OID: rule.OID}, "RULE", rule.Name, r.OID, triggerRank)
		o.create, o.needs = m.printed("rule", rule.OID), needed(rule.Depends)
		m.firing(o, "RULE", rule.Enabled)
	}
}

func policyID(oid types.OID) desc.ID { return desc.ID{Class: desc.ClassPolicy, OID: oid} }

func (m *model) policies(r *desc.Relation) {
	commands := map[byte]string{'r': "SELECT", 'a': "INSERT", 'w': "UPDATE", 'd': "DELETE", '*': "ALL"}
	for _, p := range r.Policies {
		if m.omits(r, policyID(p.OID)) {
			continue
		}
		o := m.addOnTable(policyID(p.OID), "POLICY", p.Name, r.OID, triggerRank)
		o.needs = needed(p.Depends)
		o.create = "CREATE " + o.target + textutil.When(p.Restrictive, " AS RESTRICTIVE") + " FOR " + commands[p.Command] + " TO " +
			cmp.Or(list(sliceutil.Map(p.Roles, m.roleName)...), "PUBLIC")
		if p.Using != "" {
			o.create += " USING (" + m.expression(p.Using, r.OID) + ")"
		}
		if p.Check != "" {
			o.create += " WITH CHECK (" + m.expression(p.Check, r.OID) + ")"
		}
	}
}

func (m *model) trigger(t *desc.TriggerDef) {
	if t.Parent != 0 { // comes and goes with the partitioned table's
		return
	}
	o := m.addOnTable(t.ID(), "TRIGGER", t.Name, t.Table, triggerRank)
	o.create, o.needs = m.printed("trigger", t.OID), append(needed(t.Needs()), columnIDs(t.Table, t.Columns)...)
	m.firing(o, "TRIGGER", t.Enabled)
}

func (m *model) statistics(d *desc.StatisticsObject) {
	o := m.addPlaced(d, "STATISTICS", d.Placed, "", triggerRank)
	o.create, o.with = m.printed("statistics", d.OID), relationID(d.Relation)
	if d.Target != nil && *d.Target >= 0 {
		alter := "ALTER " + o.target + " SET STATISTICS "
		o.set("target", alter+strconv.Itoa(int(*d.Target)), alter+"-1")
	}
}
