package pgroll

import (
	"cmp"
	"slices"

	"datapunk/catalog/mask"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
)

// Operations on columns.

type addColumn struct {
	Table, Up string
	Column    columnDefinition
}

func (o *addColumn) start(p *planner) {
	t, d := p.lockedTable(o.Table), o.Column
	p.checkColumnName(t, d.Name)
	up := o.Up
	if up == "" && d.Default != nil && p.isVolatile(*d.Default) { // ADD COLUMN would rewrite the table under its lock
		up = *d.Default
	}
	clause, notNull := p.valueClause(d, t.columns), !d.Nullable || d.PK
	if up != "" && d.Generated != nil {
		p.fail(invalid("generated column \"%s\" cannot have up", d.Name))
	}
	c := p.addPhysical(t, d.Name, p.typeName(d.Type)+textutil.When(up == "", clause))
	if notNull && up == "" && c.deflt == "" && !c.identity && !t.created {
		p.fail(invalid("column \"%s\" is not nullable, so it needs up or a default", d.Name))
	}
	if up != "" {
		p.addUp(t, p.assignment(t, c, up, t.columns))
		if d.Default != nil {
			p.withhold(t, c, p.expression(*d.Default).over(nil))
		}
	}
	c.notNull = notNull
	t.columns, t.all = append(t.columns, namedColumn{d.Name, c}), append(t.all, c)
	p.atComplete("ALTER TABLE " + p.logical(t) + " RENAME " + quote(c.physical) + " TO " + quote(d.Name))
	for _, sequence := range p.texts("SELECT s FROM pg_get_serial_sequence($1, $2) s WHERE s IS NOT NULL", p.physical(t), c.physical) {
		if name := truncated(t.name+"_"+d.Name, maxNameLength-len("_seq")) + "_seq"; !p.relationExists(name) {
			p.exec("ALTER SEQUENCE " + sequence + " RENAME TO " + quote(name))
			c.deflt = ""
		}
	}
	if d.Comment != nil {
		p.exec("COMMENT ON COLUMN " + p.physical(t) + "." + quote(c.physical) + " IS " + comment(d.Comment))
	}
	constraints := columnConstraints(d.Name, d.Check, d.References)
	if d.Unique {
		constraints = append(constraints, constraintDefinition{Type: "unique", Name: truncated(t.name+"_"+d.Name, maxNameLength-4) + "_key", Columns: []string{d.Name}})
	}
	if d.PK {
		constraints = append(constraints, constraintDefinition{Type: "primary_key", Name: truncated(t.name, maxNameLength-5) + "_pkey", Columns: []string{d.Name}})
	}
	p.addConstraints(t, constraints...)
}

func (p *planner) checkColumnName(t *table, name string) {
	if p.name("a column", name); t.columns.find(name) != nil {
		p.fail(pgerr.Newf(pgerr.DuplicateColumn, "column \"%s\" of relation \"%s\" already exists", name, t.name))
	}
}

func (p *planner) isVolatile(expression string) bool {
	return slices.ContainsFunc(p.expression(expression).functions, func(name string) bool {
		return p.catalog("SELECT 1 FROM pg_proc WHERE proname = $1 AND provolatile = 'v'", name) != nil
	})
}

// copyLabels gives the new version of a column the masks and tags of the old one.
func (p *planner) copyLabels(t *table, from, to *column) {
	p.exec(p.texts(`SELECT format('SECURITY LABEL FOR %I ON COLUMN %s.%I IS %L', provider, $1, $3, label)
		FROM pg_seclabel JOIN pg_attribute ON (attrelid, attnum) = (objoid, objsubid)
		WHERE objoid = $1::regclass AND attname = $2 AND provider IN ('anon', 'datapunk')`, p.physical(t), from.physical, to.physical)...)
}

// addUp adds the expression that fills a new column. If it reads a masked column, a target without a mask is masked with null.
func (p *planner) addUp(t *table, a assignment) {
	if t.ups = append(t.ups, a); p.err != nil {
		return
	}
	rel, c, err := ext.Relation(p.s, p.physical(t))
	if err != nil {
		p.fail(err)
		return
	}
	masked := map[string]bool{}
	for n := range (mask.Policy{Catalog: c}).Of(rel) {
		masked[rel.Columns[n-1].Name] = true
	}
	if !masked[a.target.physical] && slices.ContainsFunc(a.reads(), func(name string) bool { return masked[name] }) {
		p.exec("SECURITY LABEL FOR anon ON COLUMN " + p.physical(t) + "." + quote(a.target.physical) + " IS 'MASKED WITH VALUE NULL'")
	}
}

// addPhysical adds a column under a temporary name.
func (p *planner) addPhysical(t *table, name, definition string) *column {
	p.createHelperSchema()
	name = p.temporaryName(name)
	p.exec("ALTER TABLE " + p.physical(t) + " ADD " + quote(name) + " " + definition)
	p.atRollback("ALTER TABLE IF EXISTS " + p.physical(t) + " DROP IF EXISTS " + quote(name))
	c := cmp.Or(loadColumns(p.runner, p.physical(t)).find(name), &column{})
	c.original = ""
	return c
}

// withhold gives a new column a default in the new version only. The triggers then know a write of the old version by its null.
func (p *planner) withhold(t *table, c *column, deflt string) {
	if c.deflt, c.withheld = deflt, true; deflt == "" {
		return
	}
	alter := "ALTER TABLE " + p.physical(t) + " ALTER " + quote(c.physical)
	p.exec(alter + " SET DEFAULT " + deflt)
	c.deflt = cmp.Or(loadColumns(p.runner, p.physical(t)).find(c.physical), c).deflt
	p.exec(alter + " DROP DEFAULT")
}

// shadowing describes a column that is to change.
type shadowing struct {
	name, typ, up, down string
	deflt               optional
}

// shadow gives some columns of a table shadow columns. up reads the columns as they are now, and down as they are afterwards.
func (p *planner) shadow(t *table, changes ...shadowing) {
	var before columnList = sliceutil.Map(t.columns, func(c namedColumn) namedColumn { return namedColumn{c.name, new(*c.column)} })
	var downs []func()
	for _, change := range changes {
		c, same := p.column(t.columns, change.name), quote(change.name)
		up, down := cmp.Or(change.up, same), cmp.Or(change.down, same)
		if c.generated {
			p.fail(pgerr.Unsupported("changing generated column \"%s\" in a migration", change.name))
		}
		previous := c.physical
		if c.isNew() { // of an earlier operation
			if change.typ != "" || c.isShadow() && p.expression(down).over(t.columns) != p.expression(same).over(t.columns) {
				p.fail(pgerr.Unsupported("converting column \"%s\" twice in one migration", change.name))
			}
		} else {
			old, added := new(*c), p.addPhysical(t, c.original, p.typeName(cmp.Or(change.typ, c.typ)))
			p.copyLabels(t, old, added)
			c.physical, c.typ, c.bareType = added.physical, added.typ, added.bareType
			t.all = append(t.all, old)
			downs = append(downs, func() { t.downs = append(t.downs, p.assignment(t, old, down, t.columns)) })
			if !change.deflt.present {
				p.withhold(t, c, textutil.When(c.deflt != "", cast(c.deflt, textutil.When(change.typ != "", c.bareType))))
			}
		}
		p.addUp(t, p.assignment(t, c, up, before))
		p.inheritOrigin(t, previous, c.physical, change.name, up)
		if change.deflt.present {
			p.withhold(t, c, "")
			if change.deflt.value != nil {
				p.withhold(t, c, p.expression(*change.deflt.value).over(nil))
			}
		}
	}
	for _, add := range downs {
		add()
	}
}

// cast converts an expression to a type, unless that is empty.
func cast(expression, typ string) string {
	if typ == "" {
		return expression
	}
	return "CAST(" + expression + " AS " + typ + ")"
}

type alterColumn struct {
	Table, Column, Type, Up, Down string
	Name                          string // renames the column, as in earlier versions of pgroll
	Nullable                      *bool
	Default, Comment              optional
	Check                         *checkDefinition
	References                    *columnReference
	Unique                        *struct{ Name string }
}

func (o *alterColumn) start(p *planner) {
	constraints := columnConstraints(o.Column, o.Check, o.References)
	if o.Unique != nil {
		constraints = append(constraints, constraintDefinition{Type: "unique", Name: o.Unique.Name, Columns: []string{o.Column}})
	}
	t := p.table(o.Table)
	c, same := p.column(t.columns, o.Column), []string{"", o.Column, quote(o.Column)}
	switch {
	case o.Type != "" || o.Nullable != nil || o.Default.present || constraints != nil || !slices.Contains(same, o.Up) || !slices.Contains(same, o.Down):
		if o.Nullable != nil && *o.Nullable && c.notNull && !c.isNew() && o.Down == "" {
			p.fail(invalid("making column \"%s\" nullable needs down, which gives the old version a value", o.Column))
		}
		p.shadow(p.lockedTable(o.Table), shadowing{o.Column, o.Type, o.Up, o.Down, o.Default})
		c.notNull = !*cmp.Or(o.Nullable, new(!c.notNull))
		p.addConstraints(t, constraints...)
	case !o.Comment.present && o.Name == "":
		p.fail(invalid("alter_column changes nothing"))
	}
	if o.Comment.present {
		p.atComplete("COMMENT ON COLUMN " + p.logical(t) + "." + quote(o.Column) + " IS " + comment(o.Comment.value))
	}
	if o.Name != "" {
		(&renameColumn{o.Table, o.Column, o.Name}).start(p)
	}
}

type renameColumn struct{ Table, From, To string }

func (o *renameColumn) start(p *planner) {
	t := p.table(o.Table)
	p.column(t.columns, o.From)
	p.checkColumnName(t, o.To)
	p.atComplete("ALTER TABLE " + p.logical(t) + " RENAME " + quote(o.From) + " TO " + quote(o.To))
	for i := range t.columns {
		if t.columns[i].name == o.From {
			t.columns[i].name = o.To
		}
	}
}

type dropColumn struct{ Table, Column, Down string }

func (o *dropColumn) start(p *planner) {
	t := p.table(o.Table)
	c := p.column(t.columns, o.Column)
	if o.Down != "" {
		p.lockedTable(o.Table)
		t.downs = append(t.downs, p.assignment(t, c, o.Down, t.columns))
	} else if c.notNull && c.deflt == "" && !c.identity {
		p.fail(invalid("dropping column \"%s\" needs down, which gives the old version a value", o.Column))
	}
	p.atComplete("ALTER TABLE " + p.logical(t) + " DROP " + quote(o.Column))
	t.columns = slices.DeleteFunc(t.columns, func(k namedColumn) bool { return k.column == c })
}
