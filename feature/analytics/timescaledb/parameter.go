package timescaledb

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/parser"
	"datapunk/types"
)

func isOurs(n *pg.Node) bool {
	namespace := n.GetDefElem().GetDefnamespace()
	return namespace == extension || namespace == "tsdb"
}

// parameterList is a list of storage parameters in a statement.
type parameterList struct {
	items *[]*pg.Node
	reset bool
}

// parameterLists returns those of a statement that may have ours.
func parameterLists(n *pg.Node) (lists []parameterList) {
	switch {
	case n.GetCreateStmt() != nil:
		return []parameterList{{items: &n.GetCreateStmt().Options}}
	case n.GetCreateTableAsStmt() != nil:
		return []parameterList{{items: &n.GetCreateTableAsStmt().Into.Options}}
	case n.GetIndexStmt() != nil:
		return []parameterList{{items: &n.GetIndexStmt().Options}}
	}
	for _, c := range n.GetAlterTableStmt().GetCmds() {
		if kind := c.GetAlterTableCmd().GetSubtype(); kind == pg.AlterTableType_AT_SetRelOptions || kind == pg.AlterTableType_AT_ResetRelOptions {
			lists = append(lists, parameterList{&c.GetAlterTableCmd().Def.GetList().Items, kind == pg.AlterTableType_AT_ResetRelOptions})
		}
	}
	return lists
}

func hasParameters(n *pg.Node) bool {
	return slices.ContainsFunc(parameterLists(n), func(l parameterList) bool { return slices.ContainsFunc(*l.items, isOurs) })
}

// resetValues has the defaults of the parameters that RESET can name.
var resetValues = map[string]string{"materialized_only": "true", "compress_segmentby": "", "segmentby": "", "segment_by": "", "compress_orderby": "", "orderby": "", "order_by": ""}

// parameters are those of a statement that have not been read yet, and the first error in reading them.
type parameters struct {
	rest map[string]*pg.DefElem
	err  error
	tag  string // replaces that of the statement
}

// take moves our parameters out of a list.
func (p *parameters) take(list parameterList) error {
	for _, item := range *list.items {
		if !isOurs(item) {
			continue
		}
		d := item.GetDefElem()
		if p.rest[d.Defname] = d; !list.reset {
			continue
		}
		value, known := resetValues[d.Defname]
		if !known {
			return pgerr.Unsupported("RESET of parameter \"timescaledb.%s\"", d.Defname)
		} else if d.Arg != nil {
			return pgerr.New(pgerr.SyntaxError, "RESET must not include values for parameters")
		}
		d.Arg = pg.MakeStrNode(value)
	}
	*list.items = slices.DeleteFunc(*list.items, isOurs)
	return nil
}

// text takes the parameter with one of some synonymous names, or returns "".
func (p *parameters) text(names ...string) (value string) {
	for _, name := range names {
		switch d := p.rest[name]; {
		case d == nil:
		case d.Arg == nil:
			value = "true"
		case d.Arg.GetTypeName() != nil:
			value = d.Arg.GetTypeName().Names[len(d.Arg.GetTypeName().Names)-1].GetString_().GetSval()
		case d.Arg.GetFloat() != nil:
			value = parser.DecimalText(d.Arg.GetFloat())
		default:
			value = parser.ConstText(d.Arg)
		}
		delete(p.rest, name)
	}
	return value
}

func (p *parameters) flag(usual bool, names ...string) bool {
	value := strings.ToLower(p.text(names...))
	at := slices.Index([]string{"", "true", "false", "on", "off", "yes", "no", "1", "0", "t", "f"}, value)
	if at < 0 {
		p.err = invalid("invalid value for boolean option \"timescaledb.%s\": %s", names[0], value)
	}
	return at == 0 && usual || at%2 == 1
}

// optional is text that tells an empty value from none.
func (p *parameters) optional(names ...string) *string {
	if !slices.ContainsFunc(names, func(name string) bool { return p.rest[name] != nil }) {
		return nil
	}
	return new(p.text(names...))
}

// compression takes the parameters of compression, and returns the function that applies them. Without any, that enables compression
// only if byDefault.
func (p *parameters) compression(s ext.Session, byDefault bool) func(regclass string) error {
	before := len(p.rest)
	o := compressionOptions{enabled: p.flag(true, "compress", "enable_columnstore", "columnstore"),
		segmentBy: p.optional("compress_segmentby", "segmentby", "segment_by"), orderBy: p.optional("compress_orderby", "orderby", "order_by")}
	given := len(p.rest) < before
	return func(regclass string) error {
		if !given && !byDefault {
			return nil
		}
		r, c, err := timeSeries(s, regclass)
		if err != nil {
			return err
		}
		if isAggregate(r) && o.enabled {
			if err := makeWindowed(s, r.OID); err != nil {
				return err
			} else if r, c, err = timeSeries(s, regclass); err != nil {
				return err
			}
		}
		return o.apply(s, c, r)
	}
}

// finish rejects the parameters that remain.
func (p *parameters) finish() error {
	if len(p.rest) > 0 {
		return pgerr.Unsupported("parameter \"timescaledb.%s\" in this statement", slices.Sorted(maps.Keys(p.rest))[0])
	}
	return p.err
}

// runWithParameters runs a statement without the parameters in TimescaleDB's namespaces, and applies those.
func runWithParameters(s ext.Session, n *pg.Node, next func(*pg.Node) (string, error)) (string, error) {
	if installed, err := ext.Installed(s, extension); pgerr.Is(err, pgerr.ObjectNotInPrerequisiteState) {
		return "", err
	} else if !installed {
		return next(n)
	}
	n = proto.Clone(n).(*pg.Node)
	p := &parameters{rest: map[string]*pg.DefElem{}}
	for _, list := range parameterLists(n) {
		if err := p.take(list); err != nil {
			return "", err
		}
	}
	var after func() error
	switch {
	case n.GetCreateStmt() != nil:
		after = p.createTable(s, n.GetCreateStmt())
	case n.GetAlterTableStmt() != nil:
		after = p.alter(s, n.GetAlterTableStmt())
	case n.GetCreateTableAsStmt().GetObjtype() == pg.ObjectType_OBJECT_MATVIEW: // other statements have no parameter that finish accepts
		after = p.createView(s, n.GetCreateTableAsStmt())
	}
	if err := p.finish(); err != nil {
		return "", err
	}
	tag, err := next(n)
	if err != nil {
		return "", err
	}
	err = after()
	return cmp.Or(p.tag, tag), err
}

func regclassOf(v *pg.RangeVar) string {
	if v.Schemaname == "" {
		return ext.QuoteName(v.Relname)
	}
	return ext.QuoteName(v.Schemaname) + "." + ext.QuoteName(v.Relname)
}

// created returns the relation that a statement has created since a snapshot, or nil if it has skipped an existing one.
func created(s ext.Session, before catalog.Snapshot, name *pg.RangeVar, ifNotExists bool) (*desc.Relation, catalog.Snapshot, error) {
	r, c, err := ext.Relation(s, regclassOf(name))
	if err != nil || before.Relation(r.OID) != nil && ifNotExists {
		return nil, nil, err
	} else if before.Relation(r.OID) != nil {
		return nil, nil, invalid("another table hides \"%s\"; qualify the name", r.Name)
	}
	return r, c, nil
}

// createTable reads the parameters of CREATE TABLE, and returns what is to be done after it.
func (p *parameters) createTable(s ext.Session, n *pg.CreateStmt) func() error {
	before, err := s.Catalog()
	if !p.flag(false, "hypertable") || err != nil {
		return func() error { return err }
	}
	o := hypertableOptions{column: p.text("partition_column", "partitioning_column"), width: p.text("chunk_interval"), index: p.flag(true, "create_default_indexes"),
		schema: p.text("associated_schema"), prefix: p.text("associated_table_prefix")}
	compress := p.compression(s, true)
	return func() error {
		r, _, err := created(s, before, n.Relation, n.IfNotExists)
		if r == nil {
			return err
		}
		if at := slices.IndexFunc(r.Columns, func(c desc.Column) bool { return c.Type == types.OIDTimestamptz || c.Type == types.Timestamp.OID }); at >= 0 {
			o.column = cmp.Or(o.column, r.Columns[at].Name)
		} else if o.column == "" {
			return invalid("a hypertable without a timestamp column needs timescaledb.partition_column")
		}
		if _, err = createHypertable(s, regclassOf(n.Relation), o); err != nil {
			return err
		} else if err := compress(regclassOf(n.Relation)); err != nil {
			return err
		}
		return addDefaultPolicy(s, regclassOf(n.Relation))
	}
}

// createView is createTable for CREATE MATERIALIZED VIEW, which it runs WITH NO DATA.
func (p *parameters) createView(s ext.Session, n *pg.CreateTableAsStmt) func() error {
	before, err := s.Catalog()
	if !p.flag(false, "continuous") || err != nil {
		return func() error { return err }
	}
	if !p.flag(true, "finalized") {
		p.err = pgerr.Unsupported("timescaledb.finalized = false")
	}
	o := aggregateOptions{withData: !n.Into.SkipData, realTime: !p.flag(true, "materialized_only"), groupIndexes: p.flag(true, "create_group_indexes")}
	compress := p.compression(s, false)
	n.Into.SkipData = true
	return func() error {
		view, c, err := created(s, before, n.Into.Rel, n.IfNotExists)
		if view == nil {
			return err
		}
		rows, err := createAggregate(s, c, view, o)
		if err != nil {
			return err
		} else if o.withData {
			p.tag = fmt.Sprint("SELECT ", rows)
		}
		return compress(regclassOf(n.Into.Rel))
	}
}

// alter is createTable for ALTER TABLE and ALTER MATERIALIZED VIEW.
func (p *parameters) alter(s ext.Session, n *pg.AlterTableStmt) func() error {
	name, width, compress := regclassOf(n.Relation), p.text("chunk_interval"), p.compression(s, false)
	adopts, setsRealTime := p.rest["continuous"] != nil, p.rest["materialized_only"] != nil
	if !p.flag(true, "continuous") {
		p.err = pgerr.Unsupported("disabling a continuous aggregate")
	}
	realTime := !p.flag(true, "materialized_only")
	return func() error {
		r, c, err := timeSeries(s, name)
		if n.MissingOk && pgerr.Is(err, pgerr.UndefinedTable) {
			return nil
		} else if r != nil && (adopts || setsRealTime) && !isAggregate(r) {
			return invalid("relation \"%s\" is not a continuous aggregate", r.Name)
		}
		if err == nil && adopts {
			if err = makeWindowed(s, r.OID); err == nil {
				r, c, err = timeSeries(s, name)
			}
		}
		if err == nil && setsRealTime {
			err = setRealTime(s, c, r, realTime)
		}
		if err == nil && width != "" {
			err = setChunkInterval(s, name, width)
		}
		if err != nil {
			return err
		}
		return compress(name)
	}
}
