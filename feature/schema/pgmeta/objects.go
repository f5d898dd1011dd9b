package pgmeta

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/sql/parser"
)

// Changes of schemas, functions, roles, publications and extensions.

func createSchema(c *change) string {
	c.add("CREATE SCHEMA " + quote(c.name()) + c.changed(nil, "owner", " AUTHORIZATION"))
	return "name = " + literal(c.name())
}

func updateSchema(c *change, old object) {
	schema := "SCHEMA " + quote(old.text("name"))
	c.alter(schema, c.changed(old, "owner", "OWNER TO"))
	c.alter(schema, c.changed(old, "name", "RENAME TO"))
}

// setClause returns the SET clause for a setting. The value of search_path is a list, as it is shown.
func setClause(name, value string) string {
	switch {
	case value == "FROM CURRENT":
		return " SET " + quote(name) + " FROM CURRENT"
	case name == "search_path":
		return " SET search_path TO " + textutil.Commas(strings.Split(value, ","), func(schema string) string { return literal(strings.Trim(schema, ` "`)) })
	}
	return " SET " + quote(name) + " TO " + literal(value)
}

func (c *change) setClauses(key string) []string {
	settings, _ := field[map[string]string](c, key)
	return sliceutil.Map(slices.Sorted(maps.Keys(settings)), func(name string) string { return setClause(name, settings[name]) })
}

func createFunction(c *change) string {
	schema, name := c.schema("schema"), c.name()
	existing := c.lookUp("SELECT oid::text FROM pg_proc WHERE proname::text = $1", name)
	c.add("CREATE FUNCTION " + qualified(schema, name) + "(" + strings.Join(c.texts("args"), ", ") + ") RETURNS " + cmp.Or(c.text("return_type"), "void") +
		"\nLANGUAGE " + quote(strings.ToLower(cmp.Or(c.text("language"), "sql"))) + " " + c.keyword("behavior", "VOLATILE", "STABLE", "IMMUTABLE") +
		c.choose("security_definer", " SECURITY DEFINER", "") + strings.Join(c.setClauses("config_params"), "") + " AS " + literal(c.required("definition")))
	return named(schema, name) + " AND id NOT IN (" + strings.Join(append(existing, "0"), ", ") + ")"
}

func signature(schema string, f object) string {
	return "FUNCTION " + qualified(schema, f.text("name")) + "(" + f.text("identity_argument_types") + ")"
}

func updateFunction(c *change, old object) {
	if body, given := field[string](c, "definition"); given && body != old.text("definition") {
		c.add(c.withBody(old.text("complete_statement"), body))
	}
	c.alter(signature(old.text("schema"), old), c.changed(old, "schema", "SET SCHEMA"))
	c.alter(signature(cmp.Or(c.text("schema"), old.text("schema")), old), c.changed(old, "name", "RENAME TO"))
}

// withBody replaces the last clause of what pg_get_functiondef returns, so that all other properties of the function stay.
func (c *change) withBody(definition, body string) string {
	statements, err := parser.Parse(definition)
	if err != nil {
		c.fail(err)
		return ""
	}
	for _, option := range statements[0].Node.GetCreateFunctionStmt().GetOptions() {
		if d := option.GetDefElem(); d.Defname == "as" {
			return definition[:d.Location] + "AS " + literal(body)
		}
	}
	c.fail(pgerr.Unsupported("changing the definition of a function with an SQL-standard body"))
	return ""
}

func removeFunction(c *change, old object) {
	c.add("DROP " + signature(old.text("schema"), old) + c.cascade())
}

func (c *change) roleOptions() (options string) {
	for _, flag := range [][2]string{{"is_superuser", "SUPERUSER"}, {"can_create_db", "CREATEDB"}, {"can_create_role", "CREATEROLE"}, {"inherit_role", "INHERIT"},
		{"can_login", "LOGIN"}, {"is_replication_role", "REPLICATION"}, {"can_bypass_rls", "BYPASSRLS"}} {
		options += c.choose(flag[0], " "+flag[1], " NO"+flag[1])
	}
	limit, limited := field[int32](c, "connection_limit")
	password, hasPassword := field[string](c, "password")
	return options + textutil.When(limited, fmt.Sprint(" CONNECTION LIMIT ", limit)) + textutil.When(hasPassword && password != maskedPassword, " PASSWORD "+literal(password)) +
		textutil.When(c.text("valid_until") != "", " VALID UNTIL "+literal(c.text("valid_until")))
}

// maskedPassword is what pg_roles shows, and what a client may therefore send back.
const maskedPassword = "********"

func createRole(c *change) string {
	role := "ROLE " + quote(c.name())
	sql := "CREATE " + role + c.roleOptions()
	for _, list := range [][2]string{{"member_of", " IN ROLE "}, {"members", " ROLE "}, {"admins", " ADMIN "}} {
		sql += textutil.When(len(c.texts(list[0])) > 0, list[1]+textutil.Commas(c.texts(list[0]), quote))
	}
	c.add(sql)
	for _, clause := range c.setClauses("config") {
		c.alter(role, clause)
	}
	return "name = " + literal(c.name())
}

func updateRole(c *change, old object) {
	c.alter("ROLE "+quote(old.text("name")), c.changed(old, "name", "RENAME TO"))
	role := "ROLE " + quote(cmp.Or(c.text("name"), old.text("name")))
	c.alter(role, c.roleOptions())
	edits, _ := field[[]object](c, "config")
	for _, edit := range edits {
		if c.oneOf("op", edit.text("op"), "ADD", "REPLACE", "REMOVE") == "REMOVE" {
			c.alter(role, "RESET "+quote(edit.text("path")))
		} else {
			c.alter(role, setClause(edit.text("path"), edit.text("value")))
		}
	}
}

// publishOption lists the operations to publish. Those that the body does not mention stay as they are.
func (c *change) publishOption(old object) string {
	var operations []string
	for _, operation := range []string{"insert", "update", "delete", "truncate"} {
		if on, given := field[bool](c, "publish_"+operation); on || !given && old.text("publish_"+operation) == "true" {
			operations = append(operations, operation)
		}
	}
	return "(publish = " + literal(strings.Join(operations, ", ")) + ")"
}

// publishedTable quotes a table, or a schema and a table with a dot between them.
func publishedTable(name string) string {
	if schema, table, ok := strings.Cut(name, "."); ok {
		return qualified(schema, table)
	}
	return quote(name)
}

func createPublication(c *change) string {
	tables, given := field[[]string](c, "tables")
	c.add("CREATE PUBLICATION " + quote(c.name()) + textutil.When(!given, " FOR ALL TABLES") + textutil.When(len(tables) > 0, " FOR TABLE "+textutil.Commas(tables, publishedTable)) +
		" WITH " + c.publishOption(nil))
	return "name = " + literal(c.name())
}

func updatePublication(c *change, old object) {
	publication := "PUBLICATION " + quote(old.text("name"))
	switch tables, given := field[[]string](c, "tables"); {
	case c.body["tables"] != nil && given == (old.text("tables") == ""):
		c.fail(pgerr.Unsupported("changing whether a publication is for all tables").WithHint("Delete it, and create another."))
	case len(tables) > 0:
		c.alter(publication, "SET TABLE "+textutil.Commas(tables, publishedTable))
	case given:
		for _, table := range c.lookUp("SELECT prrelid::regclass::text FROM pg_publication_rel WHERE prpubid = $1::text::oid", old.text("id")) {
			c.alter(publication, "DROP TABLE ONLY "+table)
		}
	}
	c.alter(publication, "SET "+c.publishOption(old))
	c.alter(publication, c.changed(old, "owner", "OWNER TO"))
	c.alter(publication, c.changed(old, "name", "RENAME TO"))
}

func createExtension(c *change) string {
	c.add("CREATE EXTENSION " + quote(c.name()) + c.changed(nil, "schema", " SCHEMA") + c.changed(nil, "version", " VERSION") + c.choose("cascade", " CASCADE", ""))
	return "name = " + literal(c.name())
}

func updateExtension(c *change, old object) {
	extension, version := "EXTENSION "+quote(old.text("name")), c.changed(nil, "version", " TO")
	c.alter(extension, textutil.When(c.flag("update") || version != "", "UPDATE"+version))
	c.alter(extension, c.changed(old, "schema", "SET SCHEMA"))
}
