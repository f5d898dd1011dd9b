package pgmeta

import (
	"cmp"
	"encoding/json"
	"regexp"
	"strings"

	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
)

// Changes of tables and their parts.

func createTable(c *change) string {
	table := qualified(c.schema("schema"), c.name())
	c.add("CREATE TABLE " + table + " ()")
	c.comment("TABLE " + table)
	return named(c.schema("schema"), c.name())
}

func updateTable(c *change, old object) {
	table := "TABLE " + qualified(old.text("schema"), old.text("name"))
	c.alter(table, c.choose("rls_enabled", "ENABLE ROW LEVEL SECURITY", "DISABLE ROW LEVEL SECURITY"))
	c.alter(table, c.choose("rls_forced", "FORCE ROW LEVEL SECURITY", "NO FORCE ROW LEVEL SECURITY"))
	if key, given := field[[]object](c, "primary_keys"); given {
		for _, name := range c.lookUp("SELECT conname::text FROM pg_constraint WHERE conrelid = $1::text::oid AND contype = 'p'", old.text("id")) {
			c.alter(table, "DROP CONSTRAINT "+quote(name))
		}
		c.alter(table, textutil.When(len(key) > 0, "ADD PRIMARY KEY ("+textutil.Commas(key, func(o object) string { return quote(o.text("name")) })+")"))
	}
	if identity := c.keyword("replica_identity", "", "DEFAULT", "FULL", "NOTHING", "INDEX"); identity == "INDEX" {
		c.alter(table, "REPLICA IDENTITY USING INDEX "+quote(c.required("replica_identity_index")))
	} else if identity != "" {
		c.alter(table, "REPLICA IDENTITY "+identity)
	}
	c.comment(table)
	c.alter(table, c.changed(old, "schema", "SET SCHEMA"))
	c.alter("TABLE "+qualified(cmp.Or(c.text("schema"), old.text("schema")), old.text("name")), c.changed(old, "name", "RENAME TO"))
}

func removeTable(c *change, old object) {
	c.add("DROP TABLE " + qualified(old.text("schema"), old.text("name")) + c.cascade())
}

// tableOf returns the table of a column, trigger or policy.
func tableOf(part object) string { return qualified(part.text("schema"), part.text("table")) }

// columnType returns the field type, which is either the exact name of a type or SQL.
func (c *change) columnType() string {
	element, isArray := strings.CutSuffix(c.required("type"), "[]")
	if len(c.lookUp("SELECT '' FROM pg_type WHERE typname::text = $1 AND typnamespace <> 'pg_catalog'::regnamespace", element)) > 0 {
		return quote(element) + textutil.When(isArray, "[]")
	}
	return c.text("type") + "\n"
}

var collateClause = regexp.MustCompile(`(?is)\sCOLLATE\s.*`)

// castType returns the type to which values are cast before they are assigned to a column of type typ. That is typ itself, unless it
// is a string type or a domain over one: an explicit cast would cut values to its length, where assignment refuses them.
func (c *change) castType(typ string) string {
	c.lookUp(rolePath)
	oids := c.lookUp("SELECT $1::pg_catalog.text::pg_catalog.regtype::pg_catalog.oid::pg_catalog.text", collateClause.ReplaceAllString(typ, ""))
	c.lookUp(catalogPath)
	for _, unlimited := range c.lookUp(`WITH RECURSIVE under(type, suffix) AS (SELECT $1::text::oid, '' UNION ALL
			SELECT coalesce(nullif(typbasetype, 0), typelem), CASE WHEN typbasetype = 0 THEN '[]' ELSE suffix END FROM under JOIN pg_type ON oid = type)
		SELECT 'pg_catalog.' || CASE typcategory WHEN 'S' THEN 'text' ELSE 'varbit' END || suffix FROM under JOIN pg_type ON oid = type
		WHERE type::regtype IN ('varchar', 'bpchar', 'varbit', 'bit')`, strings.Join(oids, "")) {
		return unlimited
	}
	return typ
}

// columnDefault returns the default as SQL, or nothing.
func (c *change) columnDefault() string {
	format := c.keyword("default_value_format", "LITERAL", "EXPRESSION")
	if _, given := field[json.RawMessage](c, "default_value"); !given {
		return textutil.When(c.body["default_value"] != nil, "NULL")
	} else if format == "EXPRESSION" {
		return "(" + c.body.text("default_value") + "\n)"
	}
	return literal(c.body.text("default_value"))
}

func (c *change) generation() string {
	return "GENERATED " + c.keyword("identity_generation", "BY DEFAULT", "ALWAYS")
}

func createColumn(c *change) string {
	id, _ := field[uint32](c, "table_id")
	tables := c.lookUp("SELECT oid::regclass::text FROM pg_class WHERE oid = $1", id)
	if len(tables) == 0 {
		c.fail(errNotFound)
		return ""
	}
	deflt := c.columnDefault()
	c.alter("TABLE "+tables[0], "ADD "+quote(c.name())+" "+c.columnType()+textutil.When(deflt != "", " DEFAULT "+deflt)+
		textutil.When(c.flag("is_identity"), " "+c.generation()+" AS IDENTITY")+c.choose("is_nullable", " NULL", " NOT NULL")+
		c.choose("is_primary_key", " PRIMARY KEY", "")+c.choose("is_unique", " UNIQUE", "")+c.clause("CHECK", "check"))
	c.comment("COLUMN " + tables[0] + "." + quote(c.name()))
	return "table_id = " + literal(c.body.text("table_id")) + " AND name = " + literal(c.name())
}

func updateColumn(c *change, old object) {
	table, name := "TABLE "+tableOf(old), quote(old.text("name"))
	column := table + " ALTER " + name
	dropConstraints := func(kind string) {
		for _, constraint := range c.lookUp("SELECT conname::text FROM pg_constraint WHERE conrelid = $1::text::oid AND conkey = ARRAY[$2::text::int2] AND contype::text = $3",
			old.text("table_id"), old.text("ordinal_position"), kind) {
			c.alter(table, "DROP CONSTRAINT "+quote(constraint))
		}
	}
	identity, given := field[bool](c, "is_identity")
	wasIdentity := old.text("is_identity") == "true"
	c.alter(column, textutil.When(given && !identity, "DROP IDENTITY IF EXISTS"))
	c.alter(column, c.choose("drop_default", "DROP DEFAULT", ""))
	if c.text("check"); c.body["check"] != nil {
		dropConstraints("c")
	}
	if c.text("type") != "" {
		typ := c.columnType()
		c.alter(column, "TYPE "+typ+" USING "+name+"::"+c.castType(typ))
	}
	c.alter(column, c.choose("is_nullable", "DROP NOT NULL", "SET NOT NULL"))
	if deflt := c.columnDefault(); deflt != "" && !c.flag("drop_default") {
		c.alter(column, "SET DEFAULT "+deflt)
	}
	if generation := c.generation(); identity && !wasIdentity {
		c.alter(column, "ADD "+generation+" AS IDENTITY")
	} else if c.text("identity_generation") != "" && (identity || !given) {
		c.alter(column, "SET "+generation)
	}
	if unique, given := field[bool](c, "is_unique"); given && !unique {
		dropConstraints("u")
	} else if unique && old.text("is_unique") != "true" {
		c.alter(table, "ADD UNIQUE ("+name+")")
	}
	c.alter(table, c.clause("ADD CHECK", "check"))
	c.comment("COLUMN " + tableOf(old) + "." + name)
	c.alter(table, c.changed(old, "name", "RENAME "+name+" TO"))
}

func removeColumn(c *change, old object) {
	c.alter("TABLE "+tableOf(old), "DROP "+quote(old.text("name"))+c.cascade())
}

// newPart returns the name and table of a new trigger or policy, and the condition that finds it.
func (c *change) newPart() (name, table, condition string) {
	return quote(c.name()), qualified(c.schema("schema"), c.required("table")), named(c.schema("schema"), c.name()) + ` AND "table" = ` + literal(c.text("table"))
}

func partName(kind string, part object) string {
	return kind + " " + quote(part.text("name")) + " ON " + tableOf(part)
}

func removePart(kind string) func(*change, object) {
	return func(c *change, old object) { c.add("DROP " + partName(kind, old) + c.cascade()) }
}

func createTrigger(c *change) string {
	name, table, condition := c.newPart()
	events := sliceutil.Map(c.texts("events"), func(event string) string { return c.oneOf("events", event, "INSERT", "UPDATE", "DELETE", "TRUNCATE") })
	c.add("CREATE TRIGGER " + name + " " + c.oneOf("activation", c.text("activation"), "BEFORE", "AFTER", "INSTEAD OF") + " " + strings.Join(events, " OR ") +
		" ON " + table + " FOR EACH " + c.keyword("orientation", "STATEMENT", "ROW") + c.clause("WHEN", "condition") +
		" EXECUTE FUNCTION " + qualified(c.schema("function_schema"), c.required("function_name")) + "(" + textutil.Commas(c.texts("function_args"), literal) + ")")
	return condition
}

func updateTrigger(c *change, old object) {
	modes := map[string]string{"ORIGIN": "ENABLE", "REPLICA": "ENABLE REPLICA", "ALWAYS": "ENABLE ALWAYS", "DISABLED": "DISABLE"}
	if mode := c.keyword("enabled_mode", "", "ORIGIN", "REPLICA", "ALWAYS", "DISABLED"); mode != "" {
		c.alter("TABLE "+tableOf(old), modes[mode]+" TRIGGER "+quote(old.text("name")))
	}
	c.alter(partName("TRIGGER", old), c.changed(old, "name", "RENAME TO"))
}

// grantee quotes a role's name, unless it stands for all roles.
func grantee(name string) string {
	if name == "public" || name == "PUBLIC" {
		return "PUBLIC"
	}
	return quote(name)
}

func (c *change) policyClauses() string {
	roles, given := field[[]string](c, "roles")
	return textutil.When(given, " TO "+textutil.Commas(roles, grantee)) + c.clause("USING", "definition") + c.clause("WITH CHECK", "check")
}

func createPolicy(c *change) string {
	name, table, condition := c.newPart()
	c.add("CREATE POLICY " + name + " ON " + table + " AS " + c.keyword("action", "PERMISSIVE", "RESTRICTIVE") +
		" FOR " + c.keyword("command", "ALL", "SELECT", "INSERT", "UPDATE", "DELETE") + c.policyClauses())
	return condition
}

func updatePolicy(c *change, old object) {
	c.alter(partName("POLICY", old), c.policyClauses())
	c.alter(partName("POLICY", old), c.changed(old, "name", "RENAME TO"))
}

var (
	tablePrivileges  = &resource{path: "table-privileges", query: tablePrivilegesQuery, key: "relation_id", schema: "schema"}
	columnPrivileges = &resource{path: "column-privileges", query: columnPrivilegesQuery, key: "column_id", schema: "relation_schema"}
)

// changePrivileges grants (POST) or revokes (DELETE) a list of privileges, and returns those of the objects concerned.
func (r *resource) changePrivileges(q *request) (any, error) {
	var list []object
	if err := readBody(q.Request, &list); err != nil {
		return nil, err
	}
	keys := []string{"NULL"}
	for _, item := range list {
		c := &change{request: q, body: item, read: []string{r.key}}
		target, err := r.load(q, item.text(r.key))
		if err != nil {
			return nil, err
		}
		privilege := c.oneOf("privilege_type", c.text("privilege_type"), "ALL", "SELECT", "INSERT", "UPDATE", "DELETE", "TRUNCATE", "REFERENCES", "TRIGGER", "MAINTAIN")
		if r.key == "column_id" {
			privilege += " (" + quote(target.text("column_name")) + ") ON " + qualified(target.text("relation_schema"), target.text("relation_name"))
		} else {
			privilege += " ON " + qualified(target.text("schema"), target.text("name"))
		}
		if q.Method == "POST" {
			c.add("GRANT " + privilege + " TO " + grantee(c.required("grantee")) + c.choose("is_grantable", " WITH GRANT OPTION", ""))
		} else {
			c.add("REVOKE " + privilege + " FROM " + grantee(c.required("grantee")))
		}
		if err := c.apply(); err != nil {
			return nil, err
		}
		keys = append(keys, literal(item.text(r.key)))
	}
	return q.rows(r.query, r.key+" IN ("+strings.Join(keys, ", ")+") ORDER BY "+r.key)
}
