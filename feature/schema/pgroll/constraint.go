package pgroll

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/types/safesql"
)

// Operations on constraints and indexes.

// target is the table of a foreign key, with the names that its columns had when the key was defined.
type target struct {
	*table
	names columnList
}

func (p *planner) referenced(k constraintDefinition) target {
	if k.References == nil {
		return target{}
	}
	t := p.findTable(k.References.Table)
	if t == nil {
		p.fail(pgerr.Newf(pgerr.UndefinedTable, "table \"%s\" does not exist", k.References.Table))
		return target{}
	}
	return target{t, slices.Clone(t.columns)}
}

// constraintClause returns a table constraint in SQL.
func (p *planner) constraintClause(k constraintDefinition, columns columnList, to target) string {
	clause, key := "CONSTRAINT "+p.name("a constraint", k.Name)+" ", "("+p.physicalNames(columns, k.Columns)+")"
	parameters := k.IndexParameters
	index := textutil.When(parameters.IncludeColumns != nil, " INCLUDE ("+p.physicalNames(columns, parameters.IncludeColumns)+")") +
		textutil.When(parameters.StorageParameters != "", " WITH ("+safesql.Unchecked(parameters.StorageParameters).String()+")") +
		textutil.When(parameters.Tablespace != "", " USING INDEX TABLESPACE "+quote(parameters.Tablespace))
	switch ref := k.References; {
	case k.Type == "unique":
		clause += "UNIQUE " + textutil.When(k.NullsNotDistinct, "NULLS NOT DISTINCT ") + key + index
	case k.Type == "primary_key":
		clause += "PRIMARY KEY " + key + index
	case k.Type == "check":
		clause += "CHECK " + p.expression(k.Check).over(columns) + textutil.When(k.NoInherit, " NO INHERIT")
	case k.Type == "exclude" && k.Exclude != nil:
		clause += "EXCLUDE USING " + quote(cmp.Or(k.Exclude.IndexMethod, "btree")) + " (" + safesql.Unchecked(k.Exclude.Elements).String() + ")" + index
		if k.Exclude.Predicate != "" {
			clause += " WHERE " + p.expression(k.Exclude.Predicate).over(columns)
		}
	case k.Type == "foreign_key" && to.table != nil:
		actions := []string{"NO ACTION", "RESTRICT", "CASCADE", "SET NULL", "SET DEFAULT"}
		clause += "FOREIGN KEY " + key + " REFERENCES " + p.physical(to.table) + " (" + p.physicalNames(to.names, ref.Columns) + ")" +
			p.keyword(" MATCH ", ref.MatchType, "SIMPLE", "FULL", "PARTIAL") + p.keyword(" ON UPDATE ", ref.OnUpdate, actions...) +
			p.keyword(" ON DELETE ", ref.OnDelete, actions...) + textutil.When(ref.OnDeleteSetColumns != nil, " ("+p.physicalNames(columns, ref.OnDeleteSetColumns)+")")
	default:
		p.fail(invalid("constraint \"%s\" has an unknown type, or lacks its definition", k.Name))
	}
	return clause + k.deferral.clause()
}

func (d deferral) clause() string {
	return textutil.When(d.Deferrable, " DEFERRABLE") + textutil.When(d.InitiallyDeferred, " INITIALLY DEFERRED")
}

// addConstraints adds constraints on new columns. They hold for new writes at once, and for the other rows after the backfill.
func (p *planner) addConstraints(t *table, list ...constraintDefinition) {
	columns := slices.Clone(t.columns)
	for _, k := range list {
		p.name("a constraint", k.Name)
		if !slices.Contains(t.dropped, k.Name) && (p.constraintColumns(t, k.Name) != nil || k.References == nil && k.Check == "" && p.relationExists(k.Name)) {
			p.fail(pgerr.Newf(pgerr.DuplicateObject, "constraint \"%s\" for relation \"%s\" already exists", k.Name, t.name))
		}
		name, to := k.Name, p.referenced(k)
		k.Name = p.temporaryName(name)
		if k.Type == "unique" || k.Type == "primary_key" {
			p.addKey(t, k, name, columns)
			continue
		}
		p.atComplete("ALTER TABLE " + p.logical(t) + " RENAME CONSTRAINT " + quote(k.Name) + " TO " + quote(name))
		p.deferred = append(p.deferred, func() { p.addNotValid(t, k.Name, p.constraintClause(k, columns, to), true) })
	}
}

// addNotValid adds a check constraint or a foreign key without reading the table.
func (p *planner) addNotValid(t *table, name, clause string, validate bool) {
	if t.kind == "p" && strings.HasPrefix(clause, "CONSTRAINT "+quote(name)+" FOREIGN KEY") { // which cannot be NOT VALID
		p.Steps = append(p.Steps, step{Table: p.physical(t), SQL: "ALTER TABLE " + p.physical(t) + " ADD " + clause})
	} else if p.exec("ALTER TABLE " + p.physical(t) + " ADD " + clause + " NOT VALID"); validate {
		p.Steps = append(p.Steps, step{Table: p.physical(t), SQL: "ALTER TABLE " + p.physical(t) + " VALIDATE CONSTRAINT " + quote(name)})
	}
	p.atRollback("ALTER TABLE IF EXISTS " + p.physical(t) + " DROP CONSTRAINT IF EXISTS " + quote(name))
}

// addKey builds a unique index, which complete turns into a constraint.
func (p *planner) addKey(t *table, k constraintDefinition, name string, columns columnList) {
	if t.kind == "p" || k.Deferrable || k.InitiallyDeferred {
		p.fail(pgerr.Unsupported("adding a deferrable key, or a key of a partitioned table, in a migration"))
	}
	kind := "UNIQUE"
	if k.Type == "primary_key" {
		kind = "PRIMARY KEY"
		for _, name := range k.Columns {
			p.column(columns, name).notNull = true
		}
	}
	p.atComplete("ALTER TABLE " + p.logical(t) + " ADD CONSTRAINT " + quote(name) + " " + kind + " USING INDEX " + quote(k.Name))
	p.deferred = append(p.deferred, func() {
		with := k.IndexParameters
		p.buildIndex(t, k.Name, "CREATE UNIQUE INDEX "+quote(k.Name)+" ON "+p.physical(t)+" ("+p.physicalNames(columns, k.Columns)+")"+
			textutil.When(with.IncludeColumns != nil, " INCLUDE ("+p.physicalNames(columns, with.IncludeColumns)+")")+textutil.When(k.NullsNotDistinct, " NULLS NOT DISTINCT")+
			textutil.When(with.StorageParameters != "", " WITH ("+safesql.Unchecked(with.StorageParameters).String()+")")+textutil.When(with.Tablespace != "", " TABLESPACE "+quote(with.Tablespace)))
	})
}

func (p *planner) buildIndex(t *table, name, sql string) {
	if len(p.split(sql)) != 1 {
		p.fail(invalid("invalid definition of an index"))
	}
	p.Steps = append(p.Steps, step{Table: p.physical(t), Index: qualified(p.m.schema, name), SQL: sql, Partitioned: t.kind == "p"})
	p.atRollback("DROP INDEX IF EXISTS " + qualified(p.m.schema, name))
}

// constraintColumns returns the physical columns of a constraint. It is nil only if there is no such constraint.
func (p *planner) constraintColumns(t *table, name string) []string {
	return p.texts(`SELECT attname::text FROM pg_constraint LEFT JOIN pg_attribute ON attrelid = conrelid AND attnum = ANY (conkey)
		WHERE conrelid = $1::regclass AND conname = $2`, p.physical(t), name)
}

func noConstraint(t *table, name string) error {
	return pgerr.Newf(pgerr.UndefinedObject, "constraint \"%s\" of relation \"%s\" does not exist", name, t.name)
}

// shadowAll shadows columns with an up and a down expression for each.
func (p *planner) shadowAll(t *table, names []string, up, down map[string]string) {
	for _, name := range slices.Concat(slices.Sorted(maps.Keys(up)), slices.Sorted(maps.Keys(down))) {
		if !slices.Contains(names, name) {
			p.fail(invalid("\"%s\" in up or down is not a column of the constraint", name))
		}
	}
	changes := sliceutil.Map(names, func(name string) shadowing { return shadowing{name: name, up: up[name], down: down[name]} })
	p.shadow(t, changes...)
}

type createConstraint struct {
	constraintDefinition
	Table    string
	Up, Down map[string]string
}

func (o *createConstraint) start(p *planner) {
	if len(o.Columns) == 0 || o.Type == "exclude" {
		p.fail(invalid("create_constraint needs columns, and the type unique, primary_key, check or foreign_key"))
	}
	t := p.lockedTable(o.Table)
	p.shadowAll(t, o.Columns, o.Up, o.Down)
	p.addConstraints(t, o.constraintDefinition)
}

type dropMultiColumnConstraint struct {
	Table, Name string
	Up, Down    map[string]string
}

func (o *dropMultiColumnConstraint) start(p *planner) {
	t := p.lockedTable(o.Table)
	p.shadowAll(t, p.dropConstraint(t, o.Name), o.Up, o.Down)
}

// dropConstraint has the new version lack a constraint, and returns its columns.
func (p *planner) dropConstraint(t *table, name string) (columns []string) {
	physical := p.constraintColumns(t, name)
	if physical == nil || slices.Contains(t.dropped, name) {
		p.fail(noConstraint(t, name))
	}
	t.dropped = append(t.dropped, name)
	for _, c := range t.columns {
		if c.original != "" && slices.Contains(physical, c.original) {
			columns = append(columns, c.name)
		}
	}
	return columns
}

type dropConstraint struct{ Table, Name, Up, Down string }

func (o *dropConstraint) start(p *planner) {
	t := p.lockedTable(o.Table)
	columns := p.dropConstraint(t, o.Name)
	if len(columns) != 1 {
		p.fail(invalid("constraint \"%s\" does not have one column", o.Name).WithHint("Use drop_multicolumn_constraint."))
		return
	}
	p.shadow(t, shadowing{name: columns[0], up: o.Up, down: o.Down})
}

type renameConstraint struct{ Table, From, To string }

func (o *renameConstraint) start(p *planner) {
	t := p.table(o.Table)
	added := slices.ContainsFunc(p.Complete, func(sql string) bool {
		return strings.HasSuffix(sql, " TO "+quote(o.From)) || strings.Contains(sql, " ADD CONSTRAINT "+quote(o.From))
	})
	if p.constraintColumns(t, o.From) == nil && !added {
		p.fail(noConstraint(t, o.From))
	}
	p.atComplete("ALTER TABLE " + p.logical(t) + " RENAME CONSTRAINT " + quote(o.From) + " TO " + p.name("a constraint", o.To))
}

type createIndex struct {
	Name, Table, Method, Predicate string
	StorageParameters              string `json:"storage_parameters"`
	Unique                         bool
	Columns                        []struct {
		Column, Collate, Sort, Nulls string
		Opclass                      *struct {
			Name   string
			Params []string
		}
	}
}

func (o *createIndex) start(p *planner) {
	t := p.table(o.Table)
	if p.relationExists(o.Name) && !slices.Contains(p.Complete, "DROP INDEX "+qualified(p.m.schema, o.Name)) {
		p.fail(pgerr.Newf(pgerr.DuplicateTable, "relation \"%s\" already exists", o.Name))
	}
	columns, name := slices.Clone(t.columns), p.temporaryName(o.Name)
	p.atComplete("ALTER INDEX " + qualified(p.m.schema, name) + " RENAME TO " + p.name("an index", o.Name))
	p.deferred = append(p.deferred, func() {
		var keys []string
		for _, c := range o.Columns {
			key := quote(p.column(columns, c.Column).physical) + textutil.When(c.Collate != "", " COLLATE "+quote(c.Collate))
			if c.Opclass != nil {
				key += " " + strings.ReplaceAll(quote(c.Opclass.Name), ".", `"."`) + textutil.When(len(c.Opclass.Params) > 0, " ("+safesql.Unchecked(strings.Join(c.Opclass.Params, ", ")).String()+")")
			}
			keys = append(keys, key+p.keyword(" ", c.Sort, "ASC", "DESC")+p.keyword(" NULLS ", c.Nulls, "FIRST", "LAST"))
		}
		sql := "CREATE " + textutil.When(o.Unique, "UNIQUE ") + "INDEX " + quote(name) + " ON " + p.physical(t) + textutil.When(o.Method != "", " USING "+quote(o.Method)) +
			" (" + strings.Join(keys, ", ") + ")" + textutil.When(o.StorageParameters != "", " WITH ("+safesql.Unchecked(o.StorageParameters).String()+")")
		if o.Predicate != "" {
			sql += " WHERE " + p.expression(o.Predicate).over(columns)
		}
		p.buildIndex(t, name, sql)
	})
}

type dropIndex struct{ Name string }

func (o *dropIndex) start(p *planner) {
	index := qualified(p.m.schema, o.Name)
	if p.catalog("SELECT 1 FROM pg_index WHERE indexrelid = to_regclass($1)", index) == nil {
		p.fail(pgerr.Newf(pgerr.UndefinedObject, "index \"%s\" does not exist", o.Name))
	}
	p.atComplete("DROP INDEX " + index)
}
