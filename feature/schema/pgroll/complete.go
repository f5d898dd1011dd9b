package pgroll

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
	"datapunk/types"
)

// complete converts each original column by ALTER COLUMN TYPE ... USING its shadow column, so the column keeps its position, and all
// that refers to it. What depends on the shadow column is defined again on the original, and the shadow column is dropped.

// shadowDependents are the statements that move the dependents of a table's shadow columns to the originals.
type shadowDependents struct {
	dropKeys []string // the foreign keys of other tables, which would keep a column from being dropped
	views    []definition
	restore  []string // constraints and indexes
	addKeys  []string
}

// definition is a statement, with the relation whose owner has written it.
type definition struct {
	sql      string
	relation int64
}

// runSwaps gives all tables their new columns. Foreign keys come last, since both of their sides may change.
func runSwaps(r *runner, swaps []swap) {
	for _, w := range swaps {
		r.exec(w.Before...)
		for _, name := range w.Dropped {
			r.exec("ALTER TABLE " + w.Table + " DROP CONSTRAINT " + quote(name))
		}
	}
	swaps = slices.DeleteFunc(slices.Clone(swaps), func(w swap) bool { return w.Columns == nil })
	var unvalidated []string
	for _, w := range swaps {
		unvalidated = append(unvalidated, w.dropForeignKeys(r)...)
	}
	moved := loadShadowDependents(r, swaps)
	for _, d := range moved {
		r.exec(d.dropKeys...)
	}
	for i, w := range swaps {
		w.convert(r)
		for _, view := range moved[i].views {
			redefine(r, view)
		}
		r.exec("ALTER TABLE " + w.Table + " " + textutil.Commas(w.Columns, func(c swappedPair) string { return "DROP " + quote(c.Shadow) }))
		r.exec(moved[i].restore...)
	}
	for _, d := range moved {
		r.exec(d.addKeys...) // they hold for the shadow columns
	}
	if r.err == nil {
		r.fail(r.adopt())
	}
	r.exec(unvalidated...)
}

// add returns the statements that create a constraint or index again.
func (d dependent) add() []string {
	if d.kind == "i" {
		return append([]string{d.indexDefinition}, d.attributes()...)
	}
	return append([]string{"ALTER TABLE " + d.table + " ADD CONSTRAINT " + quote(d.name) + " " + d.definition}, d.attributes()...)
}

func (d dependent) dropConstraint() string {
	return "ALTER TABLE " + d.table + " DROP CONSTRAINT " + quote(d.name)
}

// dropForeignKeys drops those foreign keys of the original columns that no duplicate has validated for the new values, and returns the
// statements that restore them.
func (w swap) dropForeignKeys(r *runner) (restore []string) {
	originals, _ := w.names()
	for _, d := range loadDependents(r, w.Table, originals) {
		if d.kind == "f" && (d.incoming || !slices.Contains(w.Replaced, d.name)) {
			r.exec(d.dropConstraint())
			restore = append(restore, d.add()...)
		}
	}
	return restore
}

// viewDefinitions lists the statements that bind the views on some columns again, each with its OID.
const viewDefinitions = dependsOnColumns + `
	SELECT format('CREATE OR REPLACE VIEW %s %s AS %s', c.oid::regclass, 'WITH (' ||
		(SELECT string_agg(format('%I = %L', option_name, option_value), ', ') FROM pg_options_to_table(reloptions)) || ')', pg_get_viewdef(c.oid)), c.oid
	FROM pg_rewrite r JOIN pg_class c ON c.oid = ev_class JOIN dependent ON classid = 'pg_rewrite'::regclass AND objid = r.oid WHERE rulename = '_RETURN'`

// loadShadowDependents has the server print the dependents of the shadow columns while these bear the names of the originals.
func loadShadowDependents(r *runner, swaps []swap) []shadowDependents {
	list := make([]shadowDependents, len(swaps))
	if len(swaps) == 0 {
		return list
	}
	r.briefly(func() {
		for _, w := range swaps {
			for i, c := range w.Columns {
				r.exec(renameColumnSQL(w.Table, c.Original, retiredName(i)), renameColumnSQL(w.Table, c.Shadow, c.Original))
			}
		}
		for i, w := range swaps {
			names, _ := w.names()
			for _, row := range r.catalog(viewDefinitions, w.Table, textutil.JSON(names)) {
				list[i].views = append(list[i].views, definition{deparsed(row, 0), row.Int(1)})
			}
			for _, d := range loadDependents(r, w.Table, names) {
				if d.kind == "f" {
					list[i].dropKeys = append(list[i].dropKeys, d.dropConstraint())
					r.exec(d.dropConstraint()) // its other table must not list it again
				}
				switch {
				case w.isDuplicate(d.name):
				case d.kind == "f":
					list[i].addKeys = append(list[i].addKeys, d.add()...)
				default:
					list[i].restore = append(list[i].restore, d.add()...)
				}
			}
		}
	})
	return list
}

// redefine runs a statement as the owner of its relation if the current role has that owner's privileges, and more. Binding it may call
// the owner's functions, through the checks of a domain.
func redefine(r *runner, d definition) {
	owners := r.catalog("SELECT relowner FROM pg_class WHERE oid = $1::oid AND relowner <> $2::oid AND pg_has_role($2::oid, relowner, 'USAGE')", d.relation, r.s.User().OID)
	if owners == nil {
		r.exec(d.sql)
		return
	}
	searchPath := r.s.Setting("search_path")
	r.fail(r.s.As(types.OID(owners[0].Int(0)), func() error {
		r.withSettings(func() { r.exec(d.sql) }, "search_path", searchPath)
		return nil
	}))
}

// inheritedProperties lists the statements that give column $2 of table $1 the labels that only its shadow column $3 has, and its
// serial sequence the new integer type.
const inheritedProperties = `SELECT s FROM pg_attribute a JOIN pg_attribute shadow USING (attrelid), LATERAL (
		SELECT format('SECURITY LABEL FOR %I ON COLUMN %s.%I IS %L', provider, $1, $2, label) FROM pg_seclabel l
		WHERE objoid = attrelid AND classoid = 'pg_class'::regclass AND objsubid = shadow.attnum
			AND provider NOT IN (SELECT provider FROM pg_seclabel WHERE (objoid, classoid, objsubid) = (l.objoid, l.classoid, a.attnum))
		UNION ALL
		SELECT 'ALTER SEQUENCE ' || seqrelid::regclass || ' AS ' || shadow.atttypid::regtype FROM pg_sequence
		WHERE seqrelid = pg_get_serial_sequence($1, $2)::regclass AND a.attidentity = '' AND seqtypid = a.atttypid
			AND shadow.atttypid::regtype IN ('int2', 'int4', 'int8')) statements(s)
	WHERE attrelid = $1::regclass AND a.attname = $2 AND shadow.attname = $3`

var integerTypes = []string{"smallint", "integer", "bigint"}

// convert gives the original columns the types, values, defaults and NOT NULL constraints of their shadow columns.
func (w swap) convert(r *runner) {
	columns := loadColumns(r, w.Table)
	var before, retype, after []string
	for _, c := range w.Columns {
		original, shadow := columns.find(c.Original), columns.find(c.Shadow)
		if original == nil || shadow == nil {
			r.fail(pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" of table %s has been renamed or dropped during the migration", c.Original, w.Table))
			return
		}
		alter := "ALTER TABLE " + w.Table + " ALTER " + quote(c.Original)
		if !original.identity {
			before = append(before, alter+" DROP DEFAULT")
		} else if !slices.Contains(integerTypes, shadow.bareType) || shadow.deflt != "" || !shadow.notNull {
			before = append(before, alter+" DROP IDENTITY")
		}
		if original.notNull && !shadow.notNull {
			before = append(before, alter+" DROP NOT NULL")
		} else if shadow.notNull && !original.notNull {
			after = append(after, alter+" SET NOT NULL")
		}
		if shadow.deflt != "" {
			after = append(after, alter+" SET DEFAULT "+shadow.deflt)
		}
		retype = append(retype, "ALTER "+quote(c.Original)+" TYPE "+shadow.typ+" USING "+quote(c.Shadow))
		after = append(after, r.texts(inheritedProperties, w.Table, c.Original, c.Shadow)...)
	}
	r.exec(before...)
	r.exec("ALTER TABLE " + w.Table + " " + strings.Join(retype, ", "))
	r.exec(after...)
	for _, c := range w.Columns {
		changeOrigins(r, w.Table, c.Shadow, c.Original, func(from, to *desc.Column) { to.Conversion = from.Conversion })
	}
}
