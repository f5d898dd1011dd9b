package pgroll

import (
	"cmp"
	"slices"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/sql/parser"
	"datapunk/types/safesql"
)

// Operations on tables, and raw SQL.

type createTable struct {
	Name        string
	Comment     *string
	Columns     []columnDefinition
	Constraints []constraintDefinition
}

func (o *createTable) start(p *planner) {
	p.name("a table", o.Name)
	t := &table{name: o.Name, physical: o.Name, kind: "r", created: true}
	if p.findTable(o.Name) == nil && slices.ContainsFunc(slices.Concat(p.tables, p.gone), func(old *table) bool { return old.physical == o.Name }) {
		t.physical = p.temporaryName(o.Name) // the old version still uses the name
		p.atComplete("ALTER TABLE " + p.physical(t) + " RENAME TO " + quote(t.name))
	} else {
		p.checkTableName(o.Name)
	}
	p.tables = append(p.tables, t)
	var elements, key []string
	constraints := o.Constraints
	for _, c := range o.Columns {
		t.columns = append(t.columns, namedColumn{c.Name, &column{physical: c.Name}})
		elements = append(elements, p.name("a column", c.Name)+" "+p.typeName(c.Type)+p.valueClause(c, nil)+textutil.When(!c.Nullable, " NOT NULL")+textutil.When(c.Unique, " UNIQUE"))
		constraints = append(slices.Clip(constraints), columnConstraints(c.Name, c.Check, c.References)...)
		if c.PK {
			key = append(key, c.Name)
		}
	}
	if key != nil {
		elements = append(elements, "PRIMARY KEY ("+textutil.Commas(key, quote)+")")
	}
	for _, k := range constraints {
		elements = append(elements, p.constraintClause(k, t.columns, p.referenced(k)))
	}
	p.exec("CREATE TABLE " + p.physical(t) + " (" + strings.Join(elements, ", ") + ")")
	p.atRollback("DROP TABLE IF EXISTS " + p.physical(t))
	if o.Comment != nil {
		p.exec("COMMENT ON TABLE " + p.physical(t) + " IS " + comment(o.Comment))
	}
	for _, c := range o.Columns {
		if c.Comment != nil {
			p.exec("COMMENT ON COLUMN " + p.physical(t) + "." + quote(c.Name) + " IS " + comment(c.Comment))
		}
	}
	t.columns = loadColumns(p.runner, p.physical(t))
}

func (p *planner) checkTableName(name string) {
	released := slices.ContainsFunc(slices.Concat(p.tables, p.gone), func(t *table) bool { return t.physical == name })
	if p.findTable(name) != nil || !released && p.relationExists(name) {
		p.fail(pgerr.Newf(pgerr.DuplicateTable, "relation \"%s\" already exists", name))
	}
}

// typeName checks that a text is a type, perhaps with a collation.
func (p *planner) typeName(text string) string {
	node, err := parser.ParseExpr("NULL::" + text)
	if collate := node.GetCollateClause(); collate != nil {
		node = collate.Arg
	}
	if err != nil || node.GetTypeCast().GetArg().GetAConst() == nil {
		p.fail(invalid("invalid type \"%s\"", text))
	}
	return safesql.Unchecked(text).String() + "\n"
}

// valueClause returns the DEFAULT or GENERATED clause of a column.
func (p *planner) valueClause(c columnDefinition, columns columnList) (clause string) {
	if c.Default != nil {
		clause = " DEFAULT " + p.expression(*c.Default).over(nil)
	}
	switch g := c.Generated; {
	case g == nil:
	case (g.Identity == nil) == (g.Expression == ""):
		p.fail(invalid("generated column \"%s\" needs either an expression or an identity", c.Name))
	case g.Identity == nil:
		clause += " GENERATED ALWAYS AS " + p.expression(g.Expression).over(columns) + " STORED"
	default:
		clause += p.keyword(" GENERATED ", cmp.Or(g.Identity.UserSpecifiedValues, "ALWAYS"), "ALWAYS", "BY DEFAULT") + " AS IDENTITY" +
			textutil.When(g.Identity.SequenceOptions != "", " ("+safesql.Unchecked(g.Identity.SequenceOptions).String()+")")
	}
	return clause
}

type renameTable struct{ From, To string }

func (o *renameTable) start(p *planner) {
	t := p.table(o.From)
	p.checkTableName(o.To)
	p.atComplete("ALTER TABLE " + p.logical(t) + " RENAME TO " + p.name("a table", o.To))
	t.name = o.To
}

type dropTable struct{ Name string }

func (o *dropTable) start(p *planner) {
	t := p.table(o.Name)
	p.atComplete("DROP TABLE " + p.logical(t))
	p.tables, p.gone = slices.DeleteFunc(p.tables, func(other *table) bool { return other == t }), append(p.gone, t)
}

type setReplicaIdentity struct {
	Table    string
	Identity struct{ Type, Index string }
}

func (o *setReplicaIdentity) start(p *planner) {
	identity := p.keyword("", cmp.Or(o.Identity.Type, "none"), "DEFAULT", "FULL", "NOTHING", "INDEX")
	if identity == "INDEX" {
		identity = "USING INDEX " + p.name("an index", o.Identity.Index)
	}
	p.atComplete("ALTER TABLE " + p.logical(p.table(o.Table)) + " REPLICA IDENTITY " + identity)
}

type rawSQL struct {
	Up, Down   string
	OnComplete bool
}

func (o *rawSQL) start(p *planner) {
	if o.Up == "" || o.OnComplete && o.Down != "" {
		p.fail(invalid("an sql operation needs up, and has no down with onComplete"))
	}
	up, down := p.split(o.Up), p.split(o.Down)
	if o.OnComplete {
		p.OnComplete = append(p.OnComplete, up...)
		return
	}
	p.exec(up...)
	for _, sql := range slices.Backward(down) {
		p.atRollback(sql)
	}
	p.tables = loadTables(p.runner, p.m.schema)
}

func (p *planner) split(script string) []string {
	statements, err := parser.Parse(script)
	if err != nil {
		p.fail(invalid("invalid SQL: %s", pgerr.Of(err).Message))
	}
	return sliceutil.Map(statements, func(s parser.Statement) string { return safesql.Unchecked(s.Text).String() })
}
