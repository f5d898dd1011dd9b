package sqlgen

import (
	"slices"
	"strconv"
	"strings"

	"datapunk/feature/app/rest/schema"
	"datapunk/feature/app/rest/syntax"
	"datapunk/internal/textutil"
	"datapunk/types"
)

// value is a typed expression.
type value struct {
	sql string
	typ *types.Type
}

func (q *query) column(c *schema.Column) value {
	if q.derived && !slices.Contains(q.used, c) {
		q.used = append(q.used, c)
	}
	return value{q.name + "." + c.SQL, c.Type}
}

// row returns the whole row, as the argument of a computed column or relationship.
func (q *query) row() string {
	if !q.derived {
		return q.name + ".*"
	}
	return "ROW(" + textutil.Commas(q.table.Columns, func(c *schema.Column) string { return q.column(c).sql }) + ")::" + q.table.SQL
}

func (q *query) field(f syntax.Field) value {
	if c := q.table.Column(f.Name); c != nil {
		return q.path(q.column(c), f.Path)
	}
	if computed := q.table.Computed(f.Name, q.Options.ExtraSearchPath); computed != nil {
		return q.path(value{call(computed.SQL, q.row()), computed.Returns}, f.Path)
	}
	label := q.table.Name
	if q.depth > 0 {
		label += "_" + strconv.Itoa(q.depth)
	}
	q.refuse("42703", "column %s.%s does not exist", label, f.Name)
	return value{typ: types.Text}
}

func (b *builder) path(v value, path []syntax.Step) value {
	if path == nil {
		return v
	}
	if v.typ = v.typ.BaseType(); v.typ != types.JSON && v.typ != types.JSONB {
		v = value{call("pg_catalog.to_jsonb", v.sql), types.JSONB}
	}
	for _, step := range path {
		arrow, keyType := " -> ", "text"
		if step.AsText {
			arrow, v.typ = " ->> ", types.Text
		}
		if step.Index {
			keyType = "int4"
		}
		v.sql = "(" + v.sql + arrow + b.constant(step.Key, keyType) + ")"
	}
	return v
}

func (b *builder) cast(v value, typeName string) value {
	if typeName == "" {
		return v
	}
	t := b.Schema.Type(typeName, b.Options.ExtraSearchPath)
	if t == nil {
		b.refuse("42704", "type %q does not exist", typeName)
		return v
	}
	return value{v.sql + "::" + b.Schema.TypeSQL(t), t}
}

// represented applies a domain's cast to JSON.
func (b *builder) represented(v value) value {
	if f := b.Schema.Representation(v.typ, types.JSON); f != "" {
		return value{call(f, v.sql), types.JSON}
	}
	return v
}

// spellings are the SQL for the words of the URL syntax.
var spellings = [][2]string{
	{"eq", "="}, {"neq", "<>"}, {"gt", ">"}, {"gte", ">="}, {"lt", "<"}, {"lte", "<="}, {"like", "LIKE"}, {"ilike", "ILIKE"},
	{"match", "~"}, {"imatch", "~*"}, {"isdistinct", "IS DISTINCT FROM"}, {"cs", "@>"}, {"cd", "<@"}, {"ov", "&&"}, {"sl", "<<"},
	{"sr", ">>"}, {"nxr", "&<"}, {"nxl", "&>"}, {"adj", "-|-"}, {"and", "AND"}, {"or", "OR"}, {"any", "ANY"}, {"all", "ALL"},
	{"null", "NULL"}, {"not_null", "NOT NULL"}, {"true", "TRUE"}, {"false", "FALSE"}, {"unknown", "UNKNOWN"},
	{"fts", "to_tsquery"}, {"plfts", "plainto_tsquery"}, {"phfts", "phraseto_tsquery"}, {"wfts", "websearch_to_tsquery"},
	{"sum", "sum"}, {"avg", "avg"}, {"count", "count"}, {"max", "max"}, {"min", "min"},
}

func spell(word string) string {
	for _, pair := range spellings {
		if pair[0] == word {
			return pair[1]
		}
	}
	return ""
}

func (q *query) conditions(list []syntax.Condition) (conditions []string) {
	for _, c := range list {
		if q.err != nil {
			break
		}
		sql := "(" + q.condition(c) + ")"
		if c.Not {
			sql = "NOT " + sql
		}
		conditions = append(conditions, sql)
	}
	return conditions
}

// condition leaves the negation to its caller.
func (q *query) condition(c syntax.Condition) string {
	if c.Operands != nil {
		return strings.Join(q.conditions(c.Operands), " "+spell(c.Operator)+" ")
	}
	if e := q.node.Embedded(c.Name); e != nil && c.Path == nil {
		// In author:author_id(*), author_id still means the column.
		isColumn := q.table.Column(c.Name) != nil
		isKey := slices.ContainsFunc(q.node.Select, func(i syntax.Item) bool { return i.Embed == e && i.Key() == c.Name })
		switch {
		case isColumn && !isKey:
		case c.Operator == "is" && c.Value == "null":
			return "NOT " + q.exists(e)
		case c.Operator == "is" && c.Value == "not_null":
			return q.exists(e)
		case !isColumn:
			q.refuse("PGRST120", "Bad operator on the '%s' embedded resource", c.Name)
		}
	}
	return q.filter(q.field(c.Field), c)
}

func (b *builder) filter(v value, c syntax.Condition) string {
	parser := b.Schema.Representation(types.Text, v.typ)
	switch c.Operator {
	case "is":
		return v.sql + " IS " + spell(c.Value)
	case "fts", "plfts", "phfts", "wfts":
		return b.search(v, c)
	case "in":
		c.Operator, c.Modifier, c.Value = "eq", "any", arrayValue(c.List)
	case "like", "ilike":
		c.Value, parser = strings.ReplaceAll(c.Value, "*", "%"), ""
	}
	operand := b.param(c.Value)
	if c.Modifier == "" {
		operand = call(parser, operand)
	} else if parser != "" {
		operand = "SELECT " + call(parser, "pg_catalog.unnest("+operand+"::text[])")
	}
	return v.sql + " " + spell(c.Operator) + " " + call(spell(c.Modifier), operand)
}

func (b *builder) search(v value, c syntax.Condition) string {
	configuration := ""
	if c.Modifier != "" {
		configuration = b.constant(c.Modifier, "regconfig") + ", "
	}
	if v.typ.BaseType().Name != "tsvector" {
		v.sql = call("pg_catalog.to_tsvector", configuration+v.sql)
	}
	return v.sql + " @@ pg_catalog." + call(spell(c.Operator), configuration+b.param(c.Value))
}
