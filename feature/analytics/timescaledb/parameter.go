package timescaledb

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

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

// parameterList returns the storage parameters of a statement that may have ours, or nil.
func parameterList(n *pg.Node) *[]*pg.Node {
	if create := n.GetCreateStmt(); create != nil {
		return &create.Options
	}
	if create := n.GetCreateTableAsStmt(); create.GetObjtype() == pg.ObjectType_OBJECT_MATVIEW {
		return &create.Into.Options
	}
	for _, c := range n.GetAlterTableStmt().GetCmds() {
		if c := c.GetAlterTableCmd(); c.GetSubtype() == pg.AlterTableType_AT_SetRelOptions {
			return &c.Def.GetList().Items
		}
	}
	return nil
}

func hasParameters(n *pg.Node) bool {
	list := parameterList(n)
	return list != nil && slices.ContainsFunc(*list, isOurs)
}

// parameters are those of a statement that have not been read yet, and the first error in reading them.
type parameters struct {
	rest map[string]*pg.DefElem
	err  error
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

// finish takes the parameters of compression, which needs no setup here, and rejects any that remain.
func (p *parameters) finish(s ext.Session) error {
	if !p.flag(true, "compress", "enable_columnstore", "columnstore") {
		notice(s, "compression cannot be disabled; remove the policy instead")
	}
	if p.text("compress_segmentby", "segmentby", "segment_by")+p.text("compress_orderby", "orderby", "order_by") != "" {
		notice(s, "segmentby and orderby have no effect: column segments follow the primary key")
	}
	if len(p.rest) > 0 {
		return pgerr.Unsupported("parameter \"timescaledb.%s\" in this statement", slices.Sorted(maps.Keys(p.rest))[0])
	}
	return p.err
}

// runWithParameters runs a statement without the parameters in TimescaleDB's namespaces, and applies those.
func runWithParameters(s ext.Session, n *pg.Node, next func(*pg.Node) (string, error)) (string, error) {
	if installed, _ := ext.Installed(s, extension); !installed {
		return next(n)
	}
	n = proto.Clone(n).(*pg.Node)
	list, p := parameterList(n), &parameters{rest: map[string]*pg.DefElem{}}
	for _, item := range *list {
		if isOurs(item) {
			p.rest[item.GetDefElem().Defname] = item.GetDefElem()
		}
	}
	*list = slices.DeleteFunc(*list, isOurs)
	after := func() error { return nil }
	switch alter := n.GetAlterTableStmt(); {
	case n.GetCreateStmt() != nil:
		after = p.createTable(s, n.GetCreateStmt())
	case alter == nil:
		if p.flag(false, "continuous") {
			*list = append(*list, p.maintenance(), ownParameter("keep_dropped", "on"))
			n.GetCreateTableAsStmt().Into.SkipData = false
		}
	case alter.Objtype != pg.ObjectType_OBJECT_MATVIEW:
		after = p.alterTable(s, alter)
	case p.rest["materialized_only"] != nil:
		*list = append(*list, p.maintenance())
	}
	if err := p.finish(s); err != nil {
		return "", err
	}
	tag, err := next(n)
	if err != nil {
		return "", err
	}
	return tag, after()
}

func ownParameter(name, value string) *pg.Node {
	return &pg.Node{Node: &pg.Node_DefElem{DefElem: &pg.DefElem{Defnamespace: "datapunk", Defname: name, Arg: pg.MakeStrNode(value), Location: -1}}}
}

// maintenance translates materialized_only. A real-time aggregate is maintained in the writing transaction.
func (p *parameters) maintenance() *pg.Node {
	if p.flag(true, "materialized_only") {
		return ownParameter("incremental", "deferred")
	}
	return ownParameter("incremental", "on")
}

func regclassOf(v *pg.RangeVar) string {
	if v.Schemaname == "" {
		return ext.QuoteName(v.Relname)
	}
	return ext.QuoteName(v.Schemaname) + "." + ext.QuoteName(v.Relname)
}

// createTable reads the parameters of CREATE TABLE, and returns what is to be done after it.
func (p *parameters) createTable(s ext.Session, n *pg.CreateStmt) func() error {
	before, err := s.Catalog()
	if !p.flag(false, "hypertable") || err != nil {
		return func() error { return err }
	}
	o := hypertableOptions{column: p.text("partition_column", "partitioning_column"), width: p.text("chunk_interval"), index: p.flag(true, "create_default_indexes")}
	return func() error {
		r, _, err := ext.Relation(s, regclassOf(n.Relation))
		if err != nil || before.Relation(r.OID) != nil && n.IfNotExists {
			return err
		} else if before.Relation(r.OID) != nil {
			return invalid("another table hides \"%s\"; qualify the name", r.Name)
		}
		if at := slices.IndexFunc(r.Columns, func(c desc.Column) bool { return c.Type == types.OIDTimestamptz || c.Type == types.Timestamp.OID }); at >= 0 {
			o.column = cmp.Or(o.column, r.Columns[at].Name)
		} else if o.column == "" {
			return invalid("a hypertable without a timestamp column needs timescaledb.partition_column")
		}
		_, err = createHypertable(s, regclassOf(n.Relation), o)
		return err
	}
}

// alterTable is createTable for ALTER TABLE.
func (p *parameters) alterTable(s ext.Session, n *pg.AlterTableStmt) func() error {
	width := p.text("chunk_interval")
	return func() error {
		if _, _, err := hypertable(s, regclassOf(n.Relation)); n.MissingOk && pgerr.Is(err, pgerr.UndefinedTable) {
			return nil
		} else if err != nil || width == "" {
			return err
		}
		return setChunkInterval(s, regclassOf(n.Relation), width)
	}
}
