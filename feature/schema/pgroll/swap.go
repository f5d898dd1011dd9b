package pgroll

import (
	"fmt"
	"slices"
	"strings"

	"datapunk/ext/object"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
)

// swap describes the shadow columns of a table, whose types and values complete gives to the originals.
type swap struct {
	Table   string        `json:"table" sql:"generated"` // qualified
	Columns []swappedPair `json:"columns,omitempty"`
	// Dropped are the constraints that go. Replaced are the constraints and indexes that have duplicates on the shadow
	// columns, and Duplicates are those.
	Dropped    []string `json:"dropped,omitempty"`
	Replaced   []string `json:"replaced,omitempty"`
	Duplicates []string `json:"duplicates,omitempty"`
	// Copied has the definitions as start saw them. Plans of earlier releases lack it.
	Copied map[string]string `json:"copied,omitempty"`
	// Before gives the shadow columns their defaults and NOT NULL.
	Before []string `json:"before,omitempty" sql:"generated"`
	// Renames takes the place of Duplicates in plans of release 0.4 and earlier, which ran these statements.
	Renames []string `json:"after,omitempty"`
}

// isDuplicate reports whether start has created a constraint or index as the duplicate of another.
func (w swap) isDuplicate(name string) bool {
	renames := func(sql string) bool {
		return strings.HasSuffix(sql, " USING INDEX "+quote(name)) || strings.Contains(sql, "."+quote(name)+" RENAME TO ") ||
			strings.Contains(sql, " RENAME CONSTRAINT "+quote(name)+" TO ")
	}
	return slices.Contains(w.Duplicates, name) || slices.ContainsFunc(w.Renames, renames)
}

type swappedPair struct {
	Original string `json:"original"`
	Shadow   string `json:"shadow"`
}

// dependsOnColumns starts a query with the objects that depend on the columns of table $1 that the JSON array $2 names.
const dependsOnColumns = `WITH dependent AS (SELECT DISTINCT classid, objid FROM pg_depend JOIN pg_attribute ON attrelid = refobjid AND attnum = refobjsubid
	WHERE refclassid = 'pg_class'::regclass AND refobjid = $1::regclass AND attname IN (SELECT json_array_elements_text($2::json))) `

// constraintsAndIndexes lists those that depend on the columns, foreign keys first.
const constraintsAndIndexes = dependsOnColumns + `SELECT * FROM (
	SELECT conname::text AS name, contype::text AS kind, conrelid::regclass::text, pg_get_constraintdef(k.oid), obj_description(k.oid, 'pg_constraint'),
		convalidated, condeferrable, confrelid = $1::regclass, CASE WHEN contype IN ('p', 'u') THEN pg_get_indexdef(conindid) END,
		contype <> 'f' AND indisreplident, format('%I', conname)
	FROM pg_constraint k LEFT JOIN pg_index ON indexrelid = conindid
	WHERE conparentid = 0 AND contype IN ('c', 'f', 'p', 'u', 'x') AND (k.oid IN (SELECT objid FROM dependent WHERE classid = 'pg_constraint'::regclass)
		OR contype = 'x' AND conindid IN (SELECT objid FROM dependent WHERE classid = 'pg_class'::regclass))
	UNION ALL
	SELECT relname::text, 'i', indrelid::regclass::text, c.oid::regclass::text, obj_description(c.oid, 'pg_class'), indisvalid, false, false,
		replace(pg_get_indexdef(c.oid), ' ON ONLY ', ' ON '), indisreplident, format('%I', relname)
	FROM pg_index JOIN pg_class c ON c.oid = indexrelid
	WHERE c.oid IN (SELECT objid FROM dependent WHERE classid = 'pg_class'::regclass)
		AND c.oid NOT IN (SELECT conindid FROM pg_constraint WHERE contype IN ('p', 'u', 'x'))) d ORDER BY kind <> 'f', name`

// dependent is a row of that query.
type dependent struct {
	name, kind, table, definition, comment string
	valid, deferrable, incoming            bool
	indexDefinition                        string
	replicaIdentity                        bool
	printedName                            string
}

func loadDependents(r *runner, table string, columns []string) (list []dependent) {
	for _, d := range r.catalog(constraintsAndIndexes, table, textutil.JSON(columns)) {
		list = append(list, dependent{d.Text(0), d.Text(1), deparsed(d, 2), deparsed(d, 3), d.Text(4), d.Bool(5), d.Bool(6), d.Bool(7), deparsed(d, 8), d.Bool(9), deparsed(d, 10)})
	}
	return list
}

// attributes returns the statements that give a new constraint or index the comment and role of d.
func (d dependent) attributes() (list []string) {
	object := "CONSTRAINT " + quote(d.name) + " ON " + d.table
	if d.kind == "i" {
		object = "INDEX " + d.definition
	}
	if d.comment != "" {
		list = append(list, "COMMENT ON "+object+" IS "+literal(d.comment))
	}
	if d.replicaIdentity {
		list = append(list, "ALTER TABLE "+d.table+" REPLICA IDENTITY USING INDEX "+quote(d.name))
	}
	return list
}

func (w swap) names() (originals, shadows []string) {
	for _, c := range w.Columns {
		originals, shadows = append(originals, c.Original), append(shadows, c.Shadow)
	}
	return originals, shadows
}

func renameColumnSQL(table, from, to string) string {
	return "ALTER TABLE " + table + " RENAME " + quote(from) + " TO " + quote(to)
}

func retiredName(i int) string { return fmt.Sprint("_pgroll_retired_", i) }

// duplicateDependents gives the new columns of a table their NOT NULL constraints, and its shadow columns the privileges, constraints and
// indexes of the originals.
func (p *planner) duplicateDependents(t *table) {
	w := swap{Table: p.physical(t), Dropped: t.dropped}
	alter := "ALTER TABLE " + w.Table
	if len(t.ups)+len(t.downs) > 0 {
		w.Before = append(w.Before, alter+" DROP "+stateColumn)
	}
	for _, c := range t.all {
		if c.isShadow() {
			w.Columns = append(w.Columns, swappedPair{c.original, c.physical})
			p.exec(columnGrants(p.runner, w.Table, c.original, c.physical)...)
		}
		if c.isNew() && c.withheld && c.deflt != "" {
			w.Before = append(w.Before, alter+" ALTER "+quote(c.physical)+" SET DEFAULT "+c.deflt)
		}
		if c.isNew() && c.notNull { // the valid check spares SET NOT NULL its scan
			name := p.temporaryName("not_null")
			test := " IS NOT NULL"
			if p.isRow(w.Table, c.physical) { // for which that would test each field
				test = " IS DISTINCT FROM NULL"
			}
			p.addNotValid(t, name, "CONSTRAINT "+quote(name)+" CHECK ("+quote(c.physical)+test+")", true)
			w.Before = append(w.Before, alter+" ALTER "+quote(c.physical)+" SET NOT NULL", alter+" DROP CONSTRAINT "+quote(name))
		}
	}
	if w.Columns != nil {
		p.refuseImmovable(w)
		for _, d := range p.dependentsOnShadows(w) {
			p.duplicate(t, &w, d)
		}
		w.Copied = w.definitions(p.runner)
	}
	p.Swaps = append(p.Swaps, w)
}

// isRow reports whether a column has a composite type, or a domain over one.
func (p *planner) isRow(table, column string) bool {
	return p.catalog("SELECT 1 FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attrelid = $1::regclass AND attname = $2 AND typcategory = 'C'", table, column) != nil
}

func columnGrants(r *runner, table, from, to string) []string {
	return r.texts(`SELECT format('GRANT %s (%I) ON %s TO %s', privilege_type, $3, $1, CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END) ||
			CASE WHEN is_grantable THEN ' WITH GRANT OPTION' ELSE '' END
		FROM pg_attribute, aclexplode(attacl) WHERE attrelid = $1::regclass AND attname = $2`, table, from, to)
}

// refuseImmovable fails at start for what complete could not move to the shadow columns.
func (p *planner) refuseImmovable(w swap) {
	originals, _ := w.names()
	for _, column := range p.texts(`SELECT pg_describe_object(classid, objid, objsubid) FROM pg_depend JOIN pg_type t ON refobjid IN (t.oid, typarray)
			JOIN pg_class c ON c.oid = objid AND relkind IN ('r', 'p', 'm')
			WHERE refclassid = 'pg_type'::regclass AND classid = 'pg_class'::regclass AND objsubid > 0 AND typrelid = $1::regclass`, w.Table) {
		p.fail(pgerr.Unsupported("migrating a column of a table whose row type %s uses", column))
	}
	for _, object := range p.texts(dependsOnColumns+`SELECT pg_describe_object(classid, objid, 0) FROM dependent
			WHERE classid IN ('pg_proc'::regclass, 'pg_publication_rel'::regclass)
				OR classid = 'pg_rewrite'::regclass AND objid IN (SELECT r.oid FROM pg_rewrite r JOIN pg_class c ON c.oid = ev_class WHERE relkind = 'm')
			UNION ALL SELECT format('generated column %I', g.attname) FROM pg_attribute g JOIN pg_attrdef d ON adrelid = g.attrelid AND adnum = g.attnum
			WHERE g.attrelid = $1::regclass AND g.attgenerated <> '' AND d.oid IN (SELECT objid FROM dependent WHERE classid = 'pg_attrdef'::regclass)
			UNION ALL SELECT 'the partition key' FROM pg_partitioned_table JOIN pg_attribute ON attrelid = partrelid AND attnum = ANY (partattrs::int2[])
			WHERE partrelid = $1::regclass AND attname IN (SELECT json_array_elements_text($2::json))`, w.Table, textutil.JSON(originals)) {
		p.fail(pgerr.Unsupported("migrating a column that %s uses", object))
	}
}

// dependentsOnShadows returns the constraints and indexes of the original columns as if they were on the shadow columns. It has the
// server print them while the originals bear those names.
func (p *planner) dependentsOnShadows(w swap) (list []dependent) {
	p.briefly(func() {
		for i, c := range w.Columns {
			p.exec(renameColumnSQL(w.Table, c.Shadow, retiredName(i)), renameColumnSQL(w.Table, c.Original, c.Shadow))
		}
		_, shadows := w.names()
		list = loadDependents(p.runner, w.Table, shadows)
	})
	return list
}

// briefly runs fn, which renames columns, and undoes its changes.
func (r *runner) briefly(fn func()) {
	if r.err != nil {
		return
	}
	undo := pgerr.New(pgerr.TransactionRollback, "the renames are undone")
	if err := r.s.Try(func() error {
		r.exec("SET LOCAL " + object.FollowNames + " = off")
		fn()
		return undo
	}); pgerr.Of(err).Message != undo.Message {
		r.fail(err)
	}
}

// duplicate copies a constraint or index to the shadow columns. What cannot be built in the background is left to complete.
func (p *planner) duplicate(t *table, w *swap, d dependent) {
	name := p.temporaryName(d.name)
	index := strings.Replace(d.indexDefinition, "INDEX "+d.printedName+" ON ", "INDEX "+quote(name)+" ON ", 1)
	switch isKey := d.kind == "p" || d.kind == "u"; {
	case d.incoming || d.kind == "x" || isKey && (d.deferrable || t.kind == "p") || d.kind != "i" && slices.Contains(w.Dropped, d.name):
		return
	case d.kind == "f" && p.referencesShadowed(w.Table, d.name): // the copy would compare new values with old ones
		return
	case d.kind == "i" || isKey:
		p.buildIndex(t, name, index)
	default:
		p.addNotValid(t, name, "CONSTRAINT "+quote(name)+" "+strings.TrimSuffix(d.definition, " NOT VALID"), d.valid)
	}
	w.Replaced, w.Duplicates = append(w.Replaced, d.name), append(w.Duplicates, name)
}

// referencesShadowed reports whether the migration replaces a column that a foreign key references.
func (p *planner) referencesShadowed(table, constraint string) bool {
	for _, row := range p.catalog(`SELECT relname::text, attname::text FROM pg_constraint JOIN pg_attribute ON attrelid = confrelid AND attnum = ANY (confkey)
			JOIN pg_class c ON c.oid = confrelid WHERE conrelid = $1::regclass AND conname = $2 AND relnamespace = connamespace`, table, constraint) {
		for _, t := range p.tables {
			if t.physical == row.Text(0) && slices.ContainsFunc(t.all, func(c *column) bool { return c.isShadow() && c.original == row.Text(1) }) {
				return true
			}
		}
	}
	return false
}
