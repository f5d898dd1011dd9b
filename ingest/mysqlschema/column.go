package mysqlschema

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/pingcap/tidb/pkg/parser/ast"
	"github.com/pingcap/tidb/pkg/parser/test_driver"

	"datapunk/ingest/mysqllex"
	"datapunk/ingest/mysqltype"
	"datapunk/internal/textutil"
)

// Column is a translated column.
type Column struct {
	Source       string
	Name         string // quoted
	Unquoted     string
	Type         mysqltype.Type
	NotNull, Key bool
	Generated    string // the expression, if the target computes the values

	autoIncrement, ignoresCase bool
	collation                  string
	zeroFill                   int // the width to which its text is padded
	labels                     []string
}

var typeAliases = map[string]string{"bool": "tinyint", "boolean": "tinyint", "dec": "decimal", "fixed": "decimal", "nvarchar": "varchar",
	"nchar": "char", "character": "char", "int4": "int", "int8": "bigint"}

var displayWidths = map[string]int{"tinyint": 3, "year": 4, "smallint": 5, "mediumint": 8, "bigint": 20}

// defaultCollation stands for that of a character set, which ignores case in all versions.
func defaultCollation(charset string) string { return charset + "_general_ci" }

// Changed reports how a column's meaning changes.
func (t *Table) Changed(c *Column, how string) {
	t.schema.report.Changed(t.Source.Table+"."+c.Source, how)
}

// LosesValues reports that a value of a column is replaced.
func (t *Table) LosesValues(c *Column, how string) {
	t.schema.report.LosesValues(t.Source.Table+"."+c.Source, how)
}

// declare reads a column's name, type and collation, of which the parser knows too few, and returns its other attributes.
func (t *Table) declare(item mysqllex.Tokens) (c *Column, attributes mysqllex.Tokens) {
	c = &Column{Source: item.Value(0), Name: columnName(item.Value(0))}
	c.Unquoted = strings.ReplaceAll(c.Name[1:len(c.Name)-1], `""`, `"`)
	name, collation := strings.ToLower(item.Value(1)), t.collation
	arguments, rest := item.From(2).Skip("PRECISION", "VARYING").Group()
	if name == "serial" {
		name, rest = "bigint", slices.Concat(mysqllex.Scan(" NOT NULL AUTO_INCREMENT UNIQUE"), rest)
	}
	c.Type = mysqltype.Parse(cmp.Or(typeAliases[name], name) + "(" + strings.Join(strings.Fields(arguments.String()), "") + ")")
	c.Type.Unsigned, c.labels = rest.Find("UNSIGNED", "ZEROFILL") >= 0, arguments.Values()
	if rest.Find("ZEROFILL") >= 0 || name == "year" {
		c.zeroFill = cmp.Or(c.Type.Length, displayWidths[c.Type.Name], 10)
	}
	for {
		i, n := rest.Find("UNSIGNED", "SIGNED", "ZEROFILL", "INVISIBLE", "COMPRESSED", "PERSISTENT", "BINARY",
			"CHARACTER", "CHARSET", "COLLATE", "SRID"), 1
		switch word := strings.ToUpper(rest.Value(i)); word {
		case "":
			c.collation = strings.ToLower(collation)
			c.ignoresCase = c.Type.Kind == mysqltype.String && c.term().ignoresCase()
			return c, rest
		case "CHARACTER":
			collation, n = defaultCollation(rest.Value(i+2)), 3
		case "CHARSET":
			collation, n = defaultCollation(rest.Value(i+1)), 2
		case "SRID":
			n = 2
		case "BINARY":
			collation += "_bin"
		case "COLLATE":
			collation, n = rest.Value(i+1), 2
		case "ZEROFILL", "INVISIBLE":
			t.Changed(c, word+" does not apply")
		}
		rest = slices.Concat(rest[:i], rest.From(i+n))
	}
}

// takeDefault removes the DEFAULT clause and returns its expression, since the parser accepts few expressions there.
func takeDefault(attributes mysqllex.Tokens) (expression, others mysqllex.Tokens) {
	i := attributes.Find("DEFAULT")
	if i < 0 {
		return nil, attributes
	}
	end := len(attributes)
	if n := attributes.From(i+2).Find("NOT", "NULL", "ON", "COMMENT", "CHECK", "PRIMARY", "UNIQUE", "AUTO_INCREMENT", "REFERENCES"); n >= 0 {
		end = i + 2 + n
	}
	return attributes[i+1 : end], slices.Concat(attributes[:i], attributes[end:])
}

func (t *Table) define(c *Column, attributes mysqllex.Tokens) {
	expression, attributes := takeDefault(attributes)
	if columns := t.parseItem("c int " + attributes.String()).Cols; len(columns) != 1 {
		t.omit(c.Source+" "+attributes.String(), unknownSyntax)
	} else {
		for _, option := range columns[0].Options {
			t.columnOption(c, option)
		}
	}
	if expression != nil && !expression.Is(0, "NULL") {
		t.setDefault(c, expression)
	}
	t.describeType(c)
}

func (t *Table) columnOption(c *Column, o *ast.ColumnOption) {
	keys := []*ast.IndexPartSpecification{{Column: &ast.ColumnName{Name: ast.NewCIStr(c.Source)}}}
	switch o.Tp {
	case ast.ColumnOptionNotNull:
		c.NotNull = true
	case ast.ColumnOptionAutoIncrement:
		t.autoIncrement(c)
	case ast.ColumnOptionPrimaryKey:
		t.primaryKey(keys)
	case ast.ColumnOptionUniqKey:
		t.constraints = append(t.constraints, constraint{"UNIQUE " + c.Source, &ast.Constraint{Tp: ast.ConstraintUniq, Keys: keys}})
	case ast.ColumnOptionReference:
		t.constraints = append(t.constraints,
			constraint{"FOREIGN KEY " + c.Source, &ast.Constraint{Tp: ast.ConstraintForeignKey, Keys: keys, Refer: o.Refer}})
	case ast.ColumnOptionCheck:
		if f, ok := o.Expr.(*ast.FuncCallExpr); ok && f.FnName.L == "json_valid" && c.Type.Name == "longtext" { // MariaDB's JSON
			c.Type, c.ignoresCase = mysqltype.Parse("json"), false
			t.Changed(c, "JSON text becomes jsonb, which does not keep white space, key order or repeated keys")
			return
		}
		t.constraints = append(t.constraints,
			constraint{"CHECK of " + c.Source, &ast.Constraint{Tp: ast.ConstraintCheck, Expr: o.Expr, Enforced: o.Enforced}})
	case ast.ColumnOptionOnUpdate:
		t.omit(c.Source, "ON UPDATE CURRENT_TIMESTAMP needs a trigger, such as that of the extension moddatetime")
	case ast.ColumnOptionComment:
		t.step(Indexes, "comment on "+c.Source, "COMMENT ON COLUMN %s.%s IS %s", t.Name, c.Name, Literal(o.Expr.(ast.ValueExpr).GetString()))
	case ast.ColumnOptionGenerated:
		if sql, ok := t.translate("expression of generated column "+c.Source, c.generatedValue, o.Expr); ok {
			c.Generated = sql
		}
	}
}

func (t *Table) autoIncrement(c *Column) {
	if c.autoIncrement {
		return
	}
	c.autoIncrement, c.NotNull = true, true
	if c.Type.Kind == mysqltype.Integer && !strings.HasPrefix(c.Type.Postgres(), "numeric") {
		t.step(BeforeData, "AUTO_INCREMENT", "ALTER TABLE %s ALTER %s ADD GENERATED BY DEFAULT AS IDENTITY", t.Name, c.Name)
		return
	}
	sequence := t.schema.Namespace(t.Source.Database) + "." + t.schema.reserve(t.Source.Database, t.Source.Table+"_"+c.Source+"_seq")
	t.step(BeforeData, "AUTO_INCREMENT", "CREATE SEQUENCE %s OWNED BY %s.%s; ALTER TABLE %[2]s ALTER %[3]s SET DEFAULT nextval(%s)",
		sequence, t.Name, c.Name, Literal(sequence))
}

func (t *Table) setDefault(c *Column, expression mysqllex.Tokens) {
	part := c.Source + " DEFAULT " + expression.String()
	node, _ := t.schema.parse("DO " + expression.String())
	do, ok := node.(*ast.DoStmt)
	if !ok {
		t.omit(part, unknownSyntax)
	} else if c.Type.Kind == mysqltype.Temporal && (mysqltype.ZeroDate(expression.Value(0)) || expression.Is(0, "0")) {
		c.NotNull = false
		t.Changed(c, "a default of the zero date becomes NULL, which the column now accepts")
	} else if sql, ok := t.translate(part, c.defaultValue, do.Exprs[0]); ok {
		t.step(BeforeData, part, "ALTER TABLE %s ALTER %s SET DEFAULT %s", t.Name, c.Name, sql)
	}
}

func (c *Column) generatedValue(x *translator, e ast.ExprNode) string {
	x.stored = true
	return x.assign(c, x.term(e))
}

func (c *Column) defaultValue(x *translator, e ast.ExprNode) string {
	constant, ok := unparen(e).(*test_driver.ValueExpr)
	if !ok {
		return x.assign(c, x.term(e))
	}
	raw := constant.GetBytes()
	switch kind := constant.Kind(); {
	case kind == test_driver.KindInt64 && c.Type.Kind == mysqltype.Bit:
		raw = binary.BigEndian.AppendUint64(nil, constant.GetUint64())
	case kind != test_driver.KindString && kind != test_driver.KindBinaryLiteral:
		return x.assign(c, x.term(e))
	}
	text, err := c.Type.AppendInput(nil, raw)
	if err != nil {
		return x.refuse("this constant")
	}
	return Literal(string(text))
}

func (t *Table) describeType(c *Column) {
	if c.Name != identifier(c.Source) {
		t.Changed(c, "renamed to "+c.Name)
	}
	if c.ignoresCase {
		t.schema.report.IgnoredCase(t.Source.Table+"."+c.Source, "the collation ignored case, but comparisons, unique keys and sorting now use the database's")
	}
	switch part := "labels of " + c.Source; {
	case c.Type.Name == "enum":
		t.schema.report.Computes(t.Source.Table+"."+c.Source, "enum becomes text with a check, and sorts alphabetically")
		t.step(Constraints, part, "ALTER TABLE %s ADD CHECK (%s IN (%s))", t.Name, c.Name, textutil.Join(c.labels, ", ", Literal))
	case c.Type.Name == "set":
		t.Changed(c, "set becomes comma-separated text with a check")
		t.step(Constraints, part, "ALTER TABLE %s ADD CHECK (string_to_array(%s, ',') <@ ARRAY[%s])", t.Name, c.Name, textutil.Join(c.labels, ", ", Literal))
	case c.Type.Kind == mysqltype.Spatial:
		t.Changed(c, "a geometry becomes extended well-known text")
	case c.Type.Unsigned:
		t.Changed(c, "an unsigned type becomes a signed one that holds all its values")
	case c.Type.Name == "time", c.Type.Name == "vector", c.Type.Kind == mysqltype.Other && c.Type.Postgres() == "text":
		t.Changed(c, c.Type.Name+" becomes "+c.Type.Postgres())
	}
}
