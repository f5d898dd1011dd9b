package dbimport

import (
	"maps"
	"slices"
)

// pgRelation is a table, view or sequence of the source.
type pgRelation struct {
	qualified, schema, name, kind string
	parents                       []*pgRelation // of a sequence, the tables that use it
	wanted                        bool
}

// anyAncestor reports whether a relation or one that it inherits from has a property.
func (r *pgRelation) anyAncestor(has func(schema, name string) bool) bool {
	return has(r.schema, r.name) || slices.ContainsFunc(r.parents, func(p *pgRelation) bool { return p.anyAncestor(has) })
}

func (r *pgRelation) want() {
	r.wanted = true
	for _, parent := range r.parents {
		parent.want()
	}
}

func (p *postgresImport) relations() (map[string]*pgRelation, error) {
	rows, err := p.source.query("SELECT c.oid, format('%I.%I', nspname, relname), nspname, relname, relkind" + userRelations +
		"AND relkind IN ('r', 'p', 'f', 'v', 'm', 'S')")
	if err != nil {
		return nil, err
	}
	byOID := map[string]*pgRelation{}
	for _, row := range rows {
		if !p.excluded[row[1]] && !isDiverted(row[1]) { // no pattern applies to what belongs to timescaledb
			byOID[row[0]] = &pgRelation{qualified: row[1], schema: row[2], name: row[3], kind: row[4]}
		}
	}
	rows, err = p.source.query(`SELECT inhrelid, inhparent FROM pg_inherits
		UNION SELECT objid, refobjid FROM pg_depend JOIN pg_sequence ON seqrelid = objid WHERE classid = 'pg_class'::regclass AND refclassid = classid
		UNION SELECT seqrelid, adrelid FROM pg_depend JOIN pg_sequence ON seqrelid = refobjid JOIN pg_attrdef d ON d.oid = objid
			WHERE classid = 'pg_attrdef'::regclass AND refclassid = 'pg_class'::regclass`)
	for _, row := range rows {
		if child, parent := byOID[row[0]], byOID[row[1]]; child != nil && parent != nil {
			child.parents = append(child.parents, parent)
		}
	}
	return byOID, err
}

// applyFilter finds the excluded relations. A pattern covers a table's partitions and children, a table needs its parents, and
// a sequence goes with its tables.
func (p *postgresImport) applyFilter() error {
	if p.excluded = map[string]bool{}; p.timescale != nil {
		maps.Copy(p.excluded, p.timescale.internal)
	}
	if !p.filter.active() {
		return nil
	}
	relations, err := p.relations()
	excludes := func(schema, name string) bool { return !p.filter.wantsView(schema, name) }
	for _, r := range relations {
		if r.kind != "S" && !r.anyAncestor(excludes) && (r.kind == "v" || r.kind == "m" || r.anyAncestor(p.filter.includes)) {
			r.want()
		}
	}
	for _, r := range relations {
		if r.kind == "S" {
			r.wanted = r.parents == nil || slices.ContainsFunc(r.parents, func(t *pgRelation) bool { return t.wanted })
		}
		if !r.wanted {
			p.excluded[r.qualified] = true
		}
	}
	return err
}
