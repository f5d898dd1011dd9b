package mysqlschema

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/pingcap/tidb/pkg/parser/ast"

	"datapunk/ingest/mysqllex"
	"datapunk/internal/textutil"
)

const unknownSyntax = "the syntax is not recognized"

// constraint is translated once all tables have their names.
type constraint struct {
	text string
	*ast.Constraint
}

func (t *Table) addConstraint(item mysqllex.Tokens) {
	switch parsed := t.parseItem(item.String()).Constraints; {
	case item.Is(0, "FULLTEXT"):
		t.omit(item.String(), "full-text search works differently; create a GIN index on to_tsvector")
	case item.Is(0, "SPATIAL", "VECTOR"):
		t.omit(item.String(), "there is no such index for the translated type")
	case len(parsed) != 1:
		t.omit(item.String(), unknownSyntax)
	case parsed[0].Tp == ast.ConstraintPrimaryKey:
		t.primaryKey(parsed[0].Keys)
	default:
		t.constraints = append(t.constraints, constraint{item.String(), parsed[0]})
	}
}

func keyName(k *ast.IndexPartSpecification) string {
	if k.Column == nil {
		return "expr"
	}
	return k.Column.Name.O
}

func keyColumn(k *ast.IndexPartSpecification) string { return columnName(keyName(k)) }

func (t *Table) primaryKey(keys []*ast.IndexPartSpecification) {
	for _, k := range keys {
		t.key = append(t.key, keyColumn(k))
		if c := t.Column(keyName(k)); c != nil {
			if c.Key = true; k.Length > 0 {
				t.Changed(c, "the primary key has the whole value instead of a prefix")
			}
		}
	}
	if t.created {
		t.step(Indexes, "PRIMARY KEY", "ALTER TABLE %s ADD PRIMARY KEY (%s)", t.Name, strings.Join(t.key, ", "))
	}
}

// Finish adds the steps for indexes and constraints to each table, and returns those for views. It is called after the last definition.
func (s *Schema) Finish() []Step {
	for _, t := range s.Tables {
		for _, c := range t.constraints {
			switch c.Tp {
			case ast.ConstraintForeignKey:
				t.foreignKey(c)
			case ast.ConstraintCheck:
				t.check(c)
			default:
				t.index(c)
			}
		}
	}
	return s.translateViews()
}

func (c constraint) clause() string {
	if c.Name == "" {
		return ""
	}
	return "CONSTRAINT " + identifier(c.Name)
}

func (t *Table) foreignKey(c constraint) {
	r := c.Refer
	t.step(Constraints, c.text, "ALTER TABLE %s ADD %s FOREIGN KEY (%s) REFERENCES %s (%s) ON DELETE %s ON UPDATE %s", t.Name, c.clause(),
		textutil.Join(c.Keys, ", ", keyColumn), t.schema.reference(t.Source.Database, r.Table), textutil.Join(r.IndexPartSpecifications, ", ", keyColumn),
		cmp.Or(r.OnDelete.ReferOpt.String(), "NO ACTION"), cmp.Or(r.OnUpdate.ReferOpt.String(), "NO ACTION"))
}

func (t *Table) check(c constraint) {
	if !c.Enforced {
		t.omit(c.text, "the source does not enforce it")
	} else if sql, ok := t.translate(c.text, (*translator).condition, c.Expr); ok {
		t.step(Constraints, c.text, "ALTER TABLE %s ADD %s CHECK (%s)", t.Name, c.clause(), sql)
	}
}

// index prefixes the table's name to that of the index, which must be unique in the schema.
func (t *Table) index(c constraint) {
	unique := c.Tp == ast.ConstraintUniq || c.Tp == ast.ConstraintUniqKey || c.Tp == ast.ConstraintUniqIndex
	var keys []string
	for _, k := range c.Keys {
		key, column := keyColumn(k), t.Column(keyName(k))
		if k.Expr != nil {
			sql, ok := t.translate(c.text, (*translator).value, k.Expr)
			if key = "(" + sql + ")"; !ok {
				return
			}
		} else if k.Length > 0 && column != nil && (unique || column.Type.Length == 0 || column.Type.Length > 600) {
			key = fmt.Sprintf("substr(%s, 1, %d)", key, k.Length)
			t.Changed(column, "an index on a prefix becomes one on substr(), which serves only queries with that expression")
		}
		keys = append(keys, key+textutil.When(k.Desc, " DESC"))
	}
	name := cmp.Or(c.Name, keyName(c.Keys[0]))
	name = t.schema.reserve(t.Source.Database, t.Source.Table+"_"+strings.TrimPrefix(name, t.Source.Table+"_"))
	t.step(Indexes, c.text, "CREATE %s INDEX %s ON %s (%s)", textutil.When(unique, "UNIQUE"), name, t.Name, strings.Join(keys, ", "))
	if c.Option != nil && c.Option.Comment != "" {
		t.step(Indexes, c.text, "COMMENT ON INDEX %s.%s IS %s", t.schema.Namespace(t.Source.Database), name, Literal(c.Option.Comment))
	}
}
