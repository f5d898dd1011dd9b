package pgroll

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
)

// plan is what remains to be done after start. It is stored as JSON.
type plan struct {
	SearchPath string `json:"search_path" sql:"generated"`
	BatchSize  int64  `json:"batch_size"`
	BatchDelay int64  `json:"batch_delay_ms"`
	HasHelpers bool   `json:"has_helpers,omitempty"` // see helperSchema
	// Installation is where the job may run. In a dump's restore it would otherwise begin before the rows and triggers are there.
	Installation string `json:"installation,omitempty"`
	// Steps run in order in the background, and then Publish creates the new version.
	Steps   []step   `json:"steps,omitempty"`
	Publish []string `json:"publish,omitempty" sql:"generated"`
	// complete runs Swaps, Complete and OnComplete, which is the user's SQL.
	Swaps      []swap   `json:"swaps,omitempty"`
	Complete   []string `json:"complete,omitempty" sql:"generated"`
	OnComplete []string `json:"on_complete,omitempty" sql:"generated"`
	// rollback runs these in reverse order.
	Rollback []string `json:"rollback,omitempty" sql:"generated"`
}

// step is a backfill, an index build or the validation of a constraint.
type step struct {
	Table string `json:"table" sql:"generated"` // qualified
	// Key is the order of a backfill, and KeyTypes are its types.
	Key      []string `json:"key,omitempty"`
	KeyTypes []string `json:"key_types,omitempty" sql:"generated"`
	// Index is built by SQL, a CREATE INDEX statement without CONCURRENTLY.
	Index       string `json:"index,omitempty" sql:"generated"`
	Partitioned bool   `json:"partitioned,omitempty"`
	SQL         string `json:"sql,omitempty" sql:"generated"`
}

// table is a relation as the operations so far have left it.
type table struct {
	name, physical string
	kind           string // as in pg_class
	columns        columnList
	created        bool
	isPartition    bool // and so without a view, which would keep its parent from dropping a column
	locked         bool
	// What follows is for tables that get columns.
	all        []*column // dropped ones too
	ups, downs []assignment
	dropped    []string // constraints that shadow columns do not inherit
}

// column is a column of the new version.
type column struct {
	physical string
	original string // the column of the old version, which differs from physical for a shadow column; "" for an added one
	typ      string // with modifier and collation
	bareType string // without; "" for a domain
	notNull  bool
	// deflt is the default. If withheld is set, only the new version's view has it until complete.
	deflt               string
	withheld            bool
	identity, generated bool
}

func (c *column) isNew() bool    { return c.physical != c.original }
func (c *column) isShadow() bool { return c.isNew() && c.original != "" }

type namedColumn struct {
	name string
	*column
}

// columnList gives names to columns. Operations copy it to resolve their names when all physical columns are known.
type columnList []namedColumn

func (l columnList) find(name string) *column {
	if i := slices.IndexFunc(l, func(c namedColumn) bool { return c.name == name }); i >= 0 {
		return l[i].column
	}
	return nil
}

// planner compiles a migration.
type planner struct {
	*runner
	plan
	m      *migration
	tables []*table
	gone   []*table
	// deferred functions run after all operations.
	deferred []func()
	names    int
	settings string // the SET clauses of up and down
}

// loadTables reads the relations of a schema.
func loadTables(r *runner, schema string) (tables []*table) {
	for _, row := range r.catalog(`SELECT relname::text, relkind::text, relispartition FROM pg_class
			WHERE relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = $1) AND relkind IN ('r', 'p', 'v', 'm', 'f') ORDER BY 1`, schema) {
		t := &table{name: row.Text(0), physical: row.Text(0), kind: row.Text(1), isPartition: row.Bool(2)}
		t.columns = loadColumns(r, qualified(schema, t.name))
		tables = append(tables, t)
	}
	return tables
}

func loadColumns(r *runner, relation string) (list columnList) {
	for _, row := range r.catalog(`SELECT attname::text, format_type(atttypid, atttypmod) ||
				CASE WHEN attcollation <> typcollation THEN ' COLLATE ' || attcollation::regcollation ELSE '' END,
				CASE WHEN typtype <> 'd' THEN format_type(atttypid, -1) END, attnotnull, pg_get_expr(adbin, adrelid), attidentity <> '', attgenerated <> ''
			FROM pg_attribute JOIN pg_type t ON t.oid = atttypid LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
			WHERE attrelid = $1::regclass AND attnum > 0 AND NOT attisdropped ORDER BY attnum`, relation) {
		list = append(list, namedColumn{row.Text(0), &column{physical: row.Text(0), original: row.Text(0), typ: deparsed(row, 1), bareType: deparsed(row, 2),
			notNull: row.Bool(3), deflt: deparsed(row, 4), identity: row.Bool(5), generated: row.Bool(6)}})
	}
	return list
}

func (p *planner) findTable(name string) *table {
	return sliceutil.First(p.tables, func(t *table) bool { return t.name == name })
}

// table finds a table that the current role owns. After an error it returns an empty one, as column does, so that callers can go on.
func (p *planner) table(name string) *table {
	t := p.findTable(name)
	if t == nil || t.kind != "r" && t.kind != "p" {
		p.fail(pgerr.Newf(pgerr.UndefinedTable, "table \"%s\" does not exist", name))
		return &table{}
	}
	if p.catalog("SELECT 1 FROM pg_class WHERE oid = $1::regclass AND pg_has_role($2::oid, relowner, 'USAGE')", p.physical(t), p.m.owner) == nil {
		p.fail(pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of table %s", name))
	}
	return t
}

// lockedTable is table for operations that add columns. The definition is read again under the lock.
func (p *planner) lockedTable(name string) *table {
	t := p.table(name)
	if t.locked {
		return t
	}
	t.locked = true
	p.exec("LOCK TABLE " + p.physical(t))
	current := loadColumns(p.runner, p.physical(t))
	for _, c := range t.columns {
		if now := current.find(c.physical); now == nil || *now != *c.column {
			p.fail(pgerr.New(pgerr.LockNotAvailable, "the table was changed concurrently")) // which has start try again
		}
	}
	for _, c := range current {
		known := slices.IndexFunc(t.columns, func(k namedColumn) bool { return k.physical == c.physical })
		if known >= 0 {
			c = t.columns[known]
		}
		t.all = append(t.all, c.column)
	}
	if p.catalog("SELECT 1 FROM pg_inherits WHERE inhrelid = $1::regclass OR inhparent = $1::regclass AND $2", p.physical(t), t.kind == "r") != nil {
		p.fail(pgerr.Unsupported("changing the columns of a partition, or of a table with inheritance, in a migration"))
	}
	return t
}

func (p *planner) column(columns columnList, name string) *column {
	c := columns.find(name)
	if c == nil {
		p.fail(pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" does not exist", name))
		return &column{}
	}
	return c
}

// physicalNames lists columns by their physical names.
func (p *planner) physicalNames(columns columnList, names []string) string {
	return textutil.Commas(names, func(name string) string { return quote(p.column(columns, name).physical) })
}

// physical is a table's name until complete, and logical its name at this point of complete.
func (p *planner) physical(t *table) string { return qualified(p.m.schema, t.physical) }
func (p *planner) logical(t *table) string  { return qualified(p.m.schema, t.name) }

// temporaryName returns a new name for what stands in for an object until complete.
func (p *planner) temporaryName(name string) string {
	p.names++
	suffix := fmt.Sprintf("_%d_%d", p.m.id, p.names)
	return truncated("_pgroll_"+name, maxNameLength-len(suffix)) + suffix
}

// name checks the name of a new object.
func (p *planner) name(what, name string) string {
	if name == "" || len(name) > maxNameLength {
		p.fail(invalid("%s needs a name of 1 to %d bytes", what, maxNameLength))
	}
	return quote(name)
}

func (p *planner) relationExists(name string) bool {
	return p.catalog("SELECT 1 WHERE to_regclass($1) IS NOT NULL", qualified(p.m.schema, name)) != nil
}

func (p *planner) expression(text string) *expression {
	e, err := parseExpression(text)
	if err != nil {
		p.fail(err)
		return &expression{}
	}
	return e
}

// keyword returns a clause with one of some keywords, or nothing for an empty value.
func (p *planner) keyword(clause, value string, allowed ...string) string {
	value = strings.ToUpper(value)
	if i := slices.Index(allowed, value); i >= 0 {
		return clause + allowed[i]
	}
	if value != "" {
		p.fail(invalid("\"%s\" is not one of %s", value, strings.Join(allowed, ", ")))
	}
	return ""
}

func (p *planner) atComplete(statements ...string) { p.Complete = append(p.Complete, statements...) }
func (p *planner) atRollback(sql string)           { p.Rollback = append(p.Rollback, sql) }

// compile makes the additive changes of some operations, and plans the rest.
func (p *planner) compile(list []operation) {
	p.tables = loadTables(p.runner, p.m.schema)
	for i, op := range list {
		if op.start(p); p.err != nil {
			e := *pgerr.Of(p.err)
			p.err = e.WithWhere("operation %d of the migration", i+1)
			return
		}
	}
	changed := slices.DeleteFunc(slices.Concat(p.tables, p.gone), func(t *table) bool { return !t.locked })
	for _, t := range changed {
		p.synchronize(t)
	}
	for _, t := range changed {
		p.duplicateDependents(t)
	}
	for _, fn := range p.deferred {
		fn()
	}
	p.Publish = versionStatements(p.runner, p.m, p.tables)
}

// versionStatements returns the statements that create a version's schema. Its views check the privileges and row policies of their
// user on the tables, so they need no privileges of their own, and follow later grants.
func versionStatements(r *runner, m *migration, tables []*table) []string {
	list := []string{"CREATE SCHEMA " + quote(m.versionSchema)}
	for _, grantee := range r.texts(`SELECT DISTINCT CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END
			FROM pg_namespace, aclexplode(coalesce(nspacl, acldefault('n', nspowner))) WHERE nspname = $1 AND privilege_type = 'USAGE'`, m.schema) {
		list = append(list, "GRANT USAGE ON SCHEMA "+quote(m.versionSchema)+" TO "+grantee)
	}
	return append(list, viewStatements(m, tables)...)
}

func viewStatements(m *migration, tables []*table) (list []string) {
	for _, t := range tables {
		if t.isPartition {
			continue
		}
		view := qualified(m.versionSchema, t.name)
		columns := textutil.Commas(t.columns, func(c namedColumn) string { return quote(c.physical) + " AS " + quote(c.name) })
		list = append(list, "CREATE VIEW "+view+" WITH (security_invoker = true) AS SELECT "+columns+" FROM "+qualified(m.schema, t.physical),
			"GRANT SELECT, INSERT, UPDATE, DELETE ON "+view+" TO PUBLIC")
		for _, c := range t.columns {
			if c.withheld && c.deflt != "" {
				list = append(list, "ALTER VIEW "+view+" ALTER "+quote(c.name)+" SET DEFAULT "+c.deflt)
			}
		}
	}
	return list
}

// dropViews drops the views that mirror the relations of a schema in one of its versions. Other objects make the caller's DROP SCHEMA fail.
func dropViews(r *runner, versionSchema string) {
	views := r.texts(`SELECT format('%I.%I', nspname, relname) FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace
		WHERE nspname = $1 AND relkind = 'v' AND 'security_invoker=true' = ANY (reloptions) ORDER BY 1`, versionSchema)
	if views != nil {
		r.exec("DROP VIEW " + strings.Join(views, ", "))
	}
}

func dropVersion(r *runner, versionSchema string) {
	dropViews(r, versionSchema)
	r.exec("DROP SCHEMA IF EXISTS " + quote(versionSchema))
}

// comment returns the value for a COMMENT statement.
func comment(text *string) string {
	return literal(*cmp.Or(text, new("")))
}
