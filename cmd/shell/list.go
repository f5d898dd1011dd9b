package shell

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"sync"
)

// catalogName matches the strings of a query, and the catalogs and functions that users' objects could shadow.
var catalogName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`'[^']*'|pg_catalog\.\w*|\bpg_\w+|\b[a-z_]+\(`)
})

// catalog runs a query after qualifying its catalogs and its lower-case function calls with pg_catalog.
func (s *Shell) catalog(sql string) (*table, error) { return s.query(qualify(sql)) }

func qualify(sql string) string {
	return catalogName().ReplaceAllStringFunc(sql, func(name string) string {
		if name[0] == '\'' || strings.HasPrefix(name, "pg_catalog.") {
			return name
		}
		return "pg_catalog." + name
	})
}

// listing is a command that shows one catalog query.
type listing struct {
	title            string
	columns, verbose string // select lists; + adds the second
	from             string // ends in a WHERE condition
	order            string
	uncounted        bool // has no row count
	scope
}

func (l listing) fetch(s *Shell, c call) (*table, error) {
	condition, err := l.condition(c)
	if err != nil {
		return nil, err
	}
	if c.verbose && l.verbose != "" {
		l.columns += ", " + l.verbose
	}
	t, err := s.catalog("SELECT " + l.columns + " FROM " + l.from + " AND " + condition + " ORDER BY " + cmp.Or(l.order, "1, 2"))
	if t.title = l.title; l.uncounted {
		t.footers = []string{}
	}
	return t, err
}

func (l listing) run(s *Shell, c call) error {
	t, err := l.fetch(s, c)
	if err != nil {
		return err
	}
	return s.show(t)
}

func (s *Shell) show(tables ...*table) error {
	return s.print(func(p *printer) (err error) {
		for _, t := range tables {
			err = cmp.Or(err, p.show(t))
		}
		return err
	})
}

const (
	relations    = `pg_class c LEFT JOIN pg_namespace n ON n.oid = c.relnamespace`
	relationKind = `CASE c.relkind WHEN 'r' THEN 'table' WHEN 'v' THEN 'view' WHEN 'm' THEN 'materialized view' WHEN 'i' THEN 'index'
		WHEN 'S' THEN 'sequence' WHEN 'f' THEN 'foreign table' WHEN 'p' THEN 'partitioned table' WHEN 'I' THEN 'partitioned index'
		WHEN 'c' THEN 'composite type' ELSE 'relation' END`
	relationColumns = `n.nspname AS "Schema", c.relname AS "Name", ` + relationKind + ` AS "Type"`
	policyRoles     = `NULLIF(ARRAY(SELECT rolname FROM pg_roles WHERE oid = ANY (polroles) ORDER BY 1), '{}')`
)

var relationScope = scope{[]string{"c.relname"}, "pg_table_is_visible(c.oid)", userSchemas}

func (s *Shell) listRelations(c call) error {
	kinds := map[string]string{"d": "'r','p','v','m','S','f'", "dt": "'r','p'", "dv": "'v'", "dm": "'m'", "di": "'i','I'", "ds": "'S'", "dE": "'f'"}[c.name]
	l := listing{title: "List of relations", scope: relationScope, from: relations + " WHERE c.relkind IN (" + kinds + ")",
		columns: relationColumns + `, pg_get_userbyid(c.relowner) AS "Owner"`,
		verbose: `CASE c.relpersistence WHEN 'p' THEN 'permanent' WHEN 't' THEN 'temporary' ELSE 'unlogged' END AS "Persistence", `}
	if c.name == "di" {
		l.columns += `, (SELECT t.relname FROM pg_index i JOIN pg_class t ON t.oid = i.indrelid WHERE i.indexrelid = c.oid) AS "Table"`
	}
	if strings.ContainsAny(kinds, "rmi") {
		l.verbose += `(SELECT amname FROM pg_am WHERE oid = c.relam) AS "Access method", `
	}
	l.verbose += `pg_size_pretty(pg_table_size(c.oid)) AS "Size", obj_description(c.oid, 'pg_class') AS "Description"`
	t, err := l.fetch(s, c)
	switch {
	case err != nil:
		return err
	case len(t.rows) > 0 || !s.talkative():
		return s.show(t)
	case len(c.args) > 0:
		fmt.Fprintf(s.stderr, "Did not find any relation named \"%s\".\n", c.arg(0))
	default:
		fmt.Fprintln(s.stderr, "Did not find any relations.")
	}
	return nil
}

var functionList = listing{
	title: "List of functions",
	columns: `n.nspname AS "Schema", p.proname AS "Name", pg_get_function_result(p.oid) AS "Result data type",
		pg_get_function_arguments(p.oid) AS "Argument data types",
		CASE p.prokind WHEN 'a' THEN 'agg' WHEN 'w' THEN 'window' WHEN 'p' THEN 'proc' ELSE 'func' END AS "Type"`,
	verbose: `CASE p.provolatile WHEN 'i' THEN 'immutable' WHEN 's' THEN 'stable' ELSE 'volatile' END AS "Volatility",
		CASE p.proparallel WHEN 'r' THEN 'restricted' WHEN 's' THEN 'safe' ELSE 'unsafe' END AS "Parallel",
		pg_get_userbyid(p.proowner) AS "Owner", CASE WHEN p.prosecdef THEN 'definer' ELSE 'invoker' END AS "Security",
		array_to_string(p.proacl, E'\n') AS "Access privileges", (SELECT lanname FROM pg_language WHERE oid = p.prolang) AS "Language",
		COALESCE(pg_get_function_sqlbody(p.oid), p.prosrc) AS "Source code", obj_description(p.oid, 'pg_proc') AS "Description"`,
	from:  `pg_proc p LEFT JOIN pg_namespace n ON n.oid = p.pronamespace WHERE true`,
	order: "1, 2, 4",
	scope: scope{[]string{"p.proname"}, "pg_function_is_visible(p.oid)", userSchemas},
}

var schemaList = listing{
	title:   "List of schemas",
	columns: `n.nspname AS "Name", pg_get_userbyid(n.nspowner) AS "Owner"`,
	verbose: `array_to_string(n.nspacl, E'\n') AS "Access privileges", obj_description(n.oid, 'pg_namespace') AS "Description"`,
	from:    `pg_namespace n WHERE true`,
	scope:   scope{names: []string{"n.nspname"}, user: `n.nspname !~ '^pg_' AND ` + userSchemas},
}

var roleList = listing{
	title:     "List of roles",
	uncounted: true,
	columns: `r.rolname AS "Role name", concat_ws(E'\n', NULLIF(concat_ws(', ', CASE WHEN rolsuper THEN 'Superuser' END,
			CASE WHEN NOT rolinherit THEN 'No inheritance' END, CASE WHEN rolcreaterole THEN 'Create role' END,
			CASE WHEN rolcreatedb THEN 'Create DB' END, CASE WHEN NOT rolcanlogin THEN 'Cannot login' END,
			CASE WHEN rolreplication THEN 'Replication' END, CASE WHEN rolbypassrls THEN 'Bypass RLS' END), ''),
			CASE rolconnlimit WHEN -1 THEN NULL WHEN 0 THEN 'No connections' WHEN 1 THEN '1 connection' ELSE concat(rolconnlimit, ' connections') END,
			'Password valid until ' || rolvaliduntil::text) AS "Attributes",
		ARRAY(SELECT pg_get_userbyid(roleid) FROM pg_auth_members WHERE member = r.oid ORDER BY 1) AS "Member of"`,
	verbose: `shobj_description(r.oid, 'pg_authid') AS "Description"`,
	from:    `pg_roles r WHERE true`,
	scope:   scope{names: []string{"r.rolname"}, user: `r.rolname !~ '^pg_'`},
}

var privilegeList = listing{
	title: "Access privileges",
	columns: relationColumns + `, array_to_string(c.relacl, E'\n') AS "Access privileges",
		array_to_string(ARRAY(SELECT concat(attname, E':\n  ', array_to_string(attacl, E'\n  ')) FROM pg_attribute
			WHERE attrelid = c.oid AND NOT attisdropped AND attacl IS NOT NULL ORDER BY attnum), E'\n') AS "Column privileges",
		array_to_string(ARRAY(SELECT concat(polname, CASE WHEN NOT polpermissive THEN ' (RESTRICTIVE)' END, ' (' || NULLIF(polcmd::text, '*') || ')', ':',
			E'\n  (u): ' || pg_get_expr(polqual, polrelid), E'\n  (c): ' || pg_get_expr(polwithcheck, polrelid),
			E'\n  to: ' || array_to_string(` + policyRoles + `, ', ')) FROM pg_policy WHERE polrelid = c.oid ORDER BY polname), E'\n') AS "Policies"`,
	from:  relations + ` WHERE c.relkind IN ('r', 'v', 'm', 'S', 'f', 'p')`,
	scope: relationScope,
}

var typeList = listing{
	title:   "List of data types",
	columns: `n.nspname AS "Schema", format_type(t.oid, NULL) AS "Name", obj_description(t.oid, 'pg_type') AS "Description"`,
	verbose: `t.typname AS "Internal name", CASE WHEN t.typrelid <> 0 THEN 'tuple' WHEN t.typlen < 0 THEN 'var' ELSE t.typlen::text END AS "Size",
		array_to_string(ARRAY(SELECT enumlabel FROM pg_enum WHERE enumtypid = t.oid ORDER BY enumsortorder), E'\n') AS "Elements",
		pg_get_userbyid(t.typowner) AS "Owner", array_to_string(t.typacl, E'\n') AS "Access privileges"`,
	from: `pg_type t LEFT JOIN pg_namespace n ON n.oid = t.typnamespace
		WHERE (t.typrelid = 0 OR t.typrelid IN (SELECT oid FROM pg_class WHERE relkind = 'c')) AND t.oid NOT IN (SELECT typarray FROM pg_type)`,
	scope: scope{[]string{"t.typname", "format_type(t.oid, NULL)"}, "pg_type_is_visible(t.oid)", userSchemas},
}

var databaseList = listing{
	title: "List of databases",
	columns: `d.datname AS "Name", pg_get_userbyid(d.datdba) AS "Owner", pg_encoding_to_char(d.encoding) AS "Encoding",
		d.datcollate AS "Collate", d.datctype AS "Ctype", array_to_string(d.datacl, E'\n') AS "Access privileges"`,
	verbose: `CASE WHEN has_database_privilege(d.oid, 'CONNECT') THEN pg_size_pretty(pg_database_size(d.oid)) ELSE 'No Access' END AS "Size",
		(SELECT spcname FROM pg_tablespace WHERE oid = d.dattablespace) AS "Tablespace", shobj_description(d.oid, 'pg_database') AS "Description"`,
	from:  `pg_database d WHERE true`,
	scope: scope{names: []string{"d.datname"}},
}

var extensionList = listing{
	title:   "List of installed extensions",
	columns: `e.extname AS "Name", e.extversion AS "Version", n.nspname AS "Schema", obj_description(e.oid, 'pg_extension') AS "Description"`,
	from:    `pg_extension e LEFT JOIN pg_namespace n ON n.oid = e.extnamespace WHERE true`,
	scope:   scope{names: []string{"e.extname"}},
}

func (s *Shell) listExtensions(c call) error {
	found, err := extensionList.fetch(s, c)
	if err != nil {
		return err
	} else if !c.verbose || len(found.rows) == 0 {
		return s.show(found)
	}
	var tables []*table
	for _, row := range found.rows {
		t, err := s.catalog(`SELECT pg_describe_object(classid, objid, 0) AS "Object description" FROM pg_depend JOIN pg_extension e ON e.oid = refobjid
			WHERE refclassid = 'pg_catalog.pg_extension'::regclass AND deptype = 'e' AND extname = ` + literal(row[0].text) + ` ORDER BY 1`)
		if err != nil {
			return err
		}
		t.title, tables = `Objects in extension "`+row[0].text+`"`, append(tables, t)
	}
	return s.show(tables...)
}

func (s *Shell) showFunction(c call) error {
	cast := "::regproc"
	if strings.HasSuffix(c.arg(0), ")") {
		cast = "::regprocedure"
	}
	return s.showDefinition("function", c.arg(0), "SELECT pg_get_functiondef("+literal(c.arg(0))+cast+")")
}

func (s *Shell) showView(c call) error {
	return s.showDefinition("view", c.arg(0), `SELECT format(E'CREATE %s VIEW %I.%I%s AS\n%s\n', CASE c.relkind WHEN 'v' THEN 'OR REPLACE' ELSE 'MATERIALIZED' END,
		n.nspname, c.relname, E'\n WITH (' || array_to_string(c.reloptions, ', ') || ')', rtrim(pg_get_viewdef(c.oid, true), ';'))
		FROM `+relations+` WHERE c.relkind IN ('v', 'm') AND c.oid = `+literal(c.arg(0))+`::regclass::oid`)
}

func (s *Shell) showDefinition(kind, name, sql string) error {
	t, err := s.catalog(sql)
	if err != nil {
		return err
	} else if len(t.rows) == 0 || t.rows[0][0].null {
		return fmt.Errorf("%s is not a %s", name, kind)
	}
	return s.printText(t.rows[0][0].text)
}
