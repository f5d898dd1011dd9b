package ddl

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/bind"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
)

// createPublication binds CREATE PUBLICATION.
func (b *Binder) createPublication(n *pg.CreatePublicationStmt) (logical.Utility, error) {
	c := &logical.CreatePublication{Publication: desc.Publication{Plain: desc.Plain{Name: n.Pubname}, AllTables: n.ForAllTables}}
	db, _ := b.Catalog.Get(desc.ClassDatabase, b.Catalog.Database()).(*desc.Database)
	if err := privilege.Database(db).Allows(b.Catalog, b.User, desc.Create); err != nil {
		return nil, err
	}
	if n.ForAllTables && !privilege.Superuser(b.Catalog, b.User) {
		return nil, pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to create FOR ALL TABLES publication")
	}
	if system.PublicationNamed(b.Catalog, n.Pubname) != nil {
		return nil, pgerr.Newf(pgerr.DuplicateObject, "publication \"%s\" already exists", n.Pubname)
	}
	set, err := b.publicationOptions(n.Options)
	if err != nil {
		return nil, err
	}
	set(&c.Publication)
	c.Tables, c.Schemas, err = b.published(n.Pubobjects, &c.Publication, 's')
	if len(c.Schemas) > 0 && err == nil && !privilege.Superuser(b.Catalog, b.User) {
		err = pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to create FOR TABLES IN SCHEMA publication")
	}
	return c, err
}

// publicationKinds are the keywords of the option publish.
var publicationKinds = map[string]desc.Privilege{"insert": desc.Insert, "update": desc.Update, "delete": desc.Delete, "truncate": desc.Truncate}

// publicationOptions parses WITH (…) and returns a function that applies it.
func (b *Binder) publicationOptions(list []*pg.Node) (func(*desc.Publication), error) {
	var without *desc.Privilege
	var root, generated *bool
	for _, o := range list {
		d := o.GetDefElem()
		again := b.Errorf(d.Location, pgerr.SyntaxError, "conflicting or redundant options")
		switch d.Defname {
		case "publish":
			if without != nil {
				return nil, again
			}
			if d.Arg == nil {
				return nil, pgerr.New(pgerr.SyntaxError, "publish requires a parameter")
			}
			all := desc.Insert | desc.Update | desc.Delete | desc.Truncate
			without = &all
			for _, word := range strings.Split(optionText(d.Arg), ",") {
				word = strings.TrimSpace(word)
				if publicationKinds[word] == 0 && word != "" {
					return nil, pgerr.Newf(pgerr.SyntaxError, "unrecognized value for publication option \"%s\": \"%s\"", "publish", word)
				}
				all &^= publicationKinds[word]
			}
		case "publish_generated_columns":
			if generated != nil {
				return nil, again
			}
			switch value := optionText(d.Arg); strings.ToLower(value) {
			case "none", "stored":
				// A subscriber copies the initial values of such columns only from a publisher of version 18.
				if generated = new(strings.EqualFold(value, "stored")); *generated && !compat.PublishedGenerated.In(b.Catalog.Level()) {
					return nil, compat.PublishedGenerated.Hint(pgerr.Unsupported("publish_generated_columns = stored"), b.Catalog.Level())
				}
			default:
				return nil, pgerr.Newf(pgerr.SyntaxError, "invalid value for publication parameter \"%s\": \"%s\"", d.Defname, value).
					WithDetail(`Valid values are "none" and "stored".`)
			}
		case "publish_via_partition_root":
			if root != nil {
				return nil, again
			}
			on, err := boolOption(d)
			if err != nil {
				return nil, err
			}
			root = &on
		default:
			return nil, pgerr.Newf(pgerr.SyntaxError, "unrecognized publication parameter: \"%s\"", d.Defname)
		}
	}
	return func(p *desc.Publication) {
		if without != nil {
			p.Without = *without
		}
		if root != nil {
			p.ViaRoot = *root
		}
		if generated != nil {
			p.Generated = *generated
		}
	}, nil
}

// boolOption parses an option that is on or off.
func boolOption(d *pg.DefElem) (bool, error) {
	if on := d.Arg.GetBoolean(); on != nil {
		return on.Boolval, nil
	}
	switch strings.ToLower(optionText(d.Arg)) {
	case "true", "on", "1":
		return true, nil
	case "false", "off", "0":
		return false, nil
	}
	return false, pgerr.Newf(pgerr.SyntaxError, "%s requires a Boolean value", d.Defname)
}

// alterPublication binds ALTER PUBLICATION.
func (b *Binder) alterPublication(n *pg.AlterPublicationStmt) (logical.Utility, error) {
	p := system.PublicationNamed(b.Catalog, n.Pubname)
	if p == nil {
		return nil, pgerr.Newf(pgerr.UndefinedObject, "publication \"%s\" does not exist", n.Pubname)
	}
	a := &logical.AlterPublication{Publication: p.OID}
	if !privilege.Inherits(b.Catalog, b.User, p.Owner) {
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of publication %s", p.Name)
	}
	var err error
	if len(n.Options) > 0 {
		a.Options, err = b.publicationOptions(n.Options)
		return a, err
	}
	a.How = map[pg.AlterPublicationAction]byte{pg.AlterPublicationAction_AP_AddObjects: 'a', pg.AlterPublicationAction_AP_DropObjects: 'd', pg.AlterPublicationAction_AP_SetObjects: 's'}[n.Action]
	schemas := slices.ContainsFunc(n.Pubobjects, func(o *pg.Node) bool { return o.GetPublicationObjSpec().Pubtable == nil })
	switch {
	case schemas && !privilege.Superuser(b.Catalog, b.User) && a.How != 'd':
		return nil, pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to add or set schemas")
	case schemas && p.AllTables:
		return nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "publication \"%s\" is defined as FOR ALL TABLES", p.Name).
			WithDetail("Schemas cannot be added to or dropped from FOR ALL TABLES publications.")
	case p.AllTables:
		return nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "publication \"%s\" is defined as FOR ALL TABLES", p.Name).
			WithDetail("Tables cannot be added to or dropped from FOR ALL TABLES publications.")
	}
	a.Tables, a.Schemas, err = b.published(n.Pubobjects, p, a.How)
	return a, err
}

// published binds the tables and schemas of a publication. how is logical.AlterPublication.How.
func (b *Binder) published(list []*pg.Node, p *desc.Publication, how byte) (tables []desc.PublicationTable, schemas []types.OID, err error) {
	dropped := how == 'd'
	for _, o := range list {
		s := o.GetPublicationObjSpec()
		if s.Pubtable != nil {
			continue
		}
		oid := types.OID(0)
		if s.Pubobjtype == pg.PublicationObjSpecType_PUBLICATIONOBJ_TABLES_IN_CUR_SCHEMA {
			if oid = b.currentSchema(); oid == 0 {
				return nil, nil, pgerr.New(pgerr.UndefinedSchema, "no schema has been selected for CURRENT_SCHEMA")
			}
		} else if oid, err = b.LookupSchema(s.Name, -1); err != nil {
			return nil, nil, err
		}
		if schema := b.Catalog.Schema(oid); !dropped && (oid < desc.FirstUser && schema.Name != "public" || schema.Temp) {
			kind := "system"
			if schema.Temp {
				kind = "temporary"
			}
			return nil, nil, pgerr.Newf(pgerr.InvalidParameterValue, "cannot add schema \"%s\" to publication", schema.Name).
				WithDetail("This operation is not supported for %s schemas.", kind)
		}
		schemas = sliceutil.AppendUnique(schemas, oid)
	}
	for _, o := range list {
		n := o.GetPublicationObjSpec().Pubtable
		if n == nil {
			continue
		}
		rel, err := b.Named(n.Relation)
		if err != nil {
			pgerr.Of(err).Position = 0
			return nil, nil, err
		}
		if tables, err = b.publishedTable(tables, rel, n, p, dropped, len(schemas) > 0 || how == 'a' && b.publishesSchemas(p)); err != nil {
			return nil, nil, err
		}
	}
	return tables, schemas, nil
}

// publishedTable adds a table, and those that inherit from it.
func (b *Binder) publishedTable(list []desc.PublicationTable, rel *desc.Relation, n *pg.PublicationTable, p *desc.Publication, dropped, schemas bool) ([]desc.PublicationTable, error) {
	same := func(t desc.PublicationTable) bool { return t.Relation == rel.OID }
	if i := slices.IndexFunc(list, same); i >= 0 {
		switch {
		case n.WhereClause != nil || list[i].Where != "":
			return nil, pgerr.Newf(pgerr.DuplicateObject, "conflicting or redundant WHERE clauses for table \"%s\"", rel.Name)
		case n.Columns != nil || list[i].Columns != nil:
			return nil, pgerr.Newf(pgerr.DuplicateObject, "conflicting or redundant column lists for table \"%s\"", rel.Name)
		}
		return list, nil
	}
	t := desc.PublicationTable{Relation: rel.OID}
	switch {
	case dropped && n.Columns != nil:
		return nil, pgerr.New(pgerr.SyntaxError, "column list must not be specified in ALTER PUBLICATION ... DROP")
	case dropped && n.WhereClause != nil:
		return nil, pgerr.New(pgerr.SyntaxError, "cannot use a WHERE clause when removing a table from a publication")
	case !dropped:
		if err := b.publishable(rel); err != nil {
			return nil, err
		}
		var err error
		if t.Columns, err = b.publishedColumns(rel, n); err == nil && n.WhereClause != nil {
			t.Where, t.Filter, err = b.rowFilter(rel, n.WhereClause)
		}
		if err != nil {
			return nil, err
		}
		if t.Columns != nil && schemas {
			return nil, pgerr.Newf(pgerr.InvalidParameterValue, "cannot use column list for relation \"%s.%s\" in publication \"%s\"", b.Catalog.Schema(rel.Schema).Name, rel.Name, p.Name).
				WithDetail("Column lists cannot be specified in publications containing FOR TABLES IN SCHEMA elements.")
		}
		for _, x := range []struct {
			used bool
			word string
		}{{t.Where != "", "WHERE clause"}, {t.Columns != nil, "column list"}} {
			if x.used && rel.Partition != nil && !p.ViaRoot {
				return nil, pgerr.Newf(pgerr.InvalidParameterValue, "cannot use publication %s for relation \"%s\"", x.word, rel.Name).
					WithDetail("%s cannot be used for a partitioned table when publish_via_partition_root is false.", strings.ToUpper(x.word[:1])+x.word[1:])
			}
		}
	}
	list = append(list, t)
	if !n.Relation.Inh || rel.Partition != nil {
		return list, nil
	}
	for _, child := range rel.InheritanceTree(b.Catalog)[1:] {
		if !slices.ContainsFunc(list, func(t desc.PublicationTable) bool { return t.Relation == child.OID }) {
			of := t
			moved := MapColumns(rel, child)
			of.Relation, of.Where, of.Columns, of.Filter = child.OID, RemapExpr(t.Where, moved), nil, nil
			for _, c := range t.Columns {
				of.Columns = append(of.Columns, moved[c])
			}
			for _, c := range t.Filter {
				of.Filter = append(of.Filter, moved[c])
			}
			list = append(list, of)
		}
	}
	return list, nil
}

func (b *Binder) publishesSchemas(p *desc.Publication) bool {
	for o := range b.Catalog.All(desc.ClassPublicationSchema) {
		if o.(*desc.PublicationSchema).Publication == p.OID {
			return true
		}
	}
	return false
}

// publishable checks that a user's relation can be published.
func (b *Binder) publishable(rel *desc.Relation) error {
	what := ""
	switch {
	case rel.Kind != desc.Table:
		what = bind.RelKindPlurals[rel.Kind]
	case rel.OID < desc.FirstUser:
		what = "system tables"
	case rel.Persistence == desc.Temp:
		what = "temporary tables"
	case rel.Persistence == desc.Unlogged:
		what = "unlogged tables"
	}
	if what != "" {
		return pgerr.Newf(pgerr.InvalidParameterValue, "cannot add relation \"%s\" to publication", rel.Name).WithDetail("This operation is not supported for %s.", what)
	}
	return privilege.Relation(rel).Owned(b.Catalog, b.User)
}

// publishedColumns parses the list of a table's columns.
func (b *Binder) publishedColumns(rel *desc.Relation, n *pg.PublicationTable) (list []int16, err error) {
	for _, name := range bind.Names(n.Columns) {
		number, c := rel.Column(name)
		switch {
		case bind.SystemColumn(name):
			return nil, pgerr.Newf(pgerr.InvalidColumnReference, "cannot use system column \"%s\" in publication column list", name)
		case c == nil:
			return nil, pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", name, rel.Name)
		case c.Generated && !compat.PublishedGenerated.In(b.Catalog.Level()):
			return nil, pgerr.Newf(pgerr.InvalidColumnReference, "cannot use generated column \"%s\" in publication column list", name)
		case c.Virtual:
			return nil, pgerr.Newf(pgerr.InvalidColumnReference, "cannot use virtual generated column \"%s\" in publication column list", name)
		case slices.Contains(list, number):
			return nil, pgerr.Newf(pgerr.DuplicateObject, "duplicate column \"%s\" in publication column list", name)
		}
		list = append(list, number)
	}
	slices.Sort(list)
	return list, nil
}

// rowFilter binds the row filter of a published table, which may depend only on the row.
func (b *Binder) rowFilter(rel *desc.Relation, node *pg.Node) (string, []int16, error) {
	s := b.TableScope(rel.Schema, rel.Name, rel.Columns)
	e, err := s.Expr(bind.InWhere, node)
	if err != nil {
		if name := node.GetColumnRef(); name == nil && pgerr.Is(err, pgerr.UndefinedColumn) && mentionsSystem(err) {
			return "", nil, b.unpublishable(node, "System columns are not allowed.")
		}
		return "", nil, err
	}
	if e, err = s.Boolean(e, "PUBLICATION WHERE", bind.Location(node)); err != nil {
		return "", nil, err
	}
	if expr.HasSubquery(e) {
		return "", nil, b.unpublishable(node, "Only columns, constants, built-in operators, built-in data types, built-in collations, and immutable built-in functions are allowed.")
	}
	wrong := ""
	expr.Walk(e, func(e expr.Expr) bool {
		row, _ := e.(*expr.Row)
		switch {
		case wrong != "":
		case row != nil && row.Whole, e.Type().OID >= desc.FirstUser:
			wrong = "User-defined types are not allowed."
		case expr.NodeCalls(e, func(f *function.Func) bool { return f.Volatility != function.Immutable || f.OID >= desc.FirstUser }):
			wrong = "User-defined or built-in mutable functions are not allowed."
		}
		return wrong == ""
	})
	if wrong != "" {
		return "", nil, b.unpublishable(node, wrong)
	}
	return s.Store(e)
}

func mentionsSystem(err error) bool {
	parts := strings.Split(pgerr.Of(err).Message, "\"")
	return len(parts) > 1 && bind.SystemColumn(parts[1])
}

func (b *Binder) unpublishable(node *pg.Node, why string) error {
	at := bind.Location(node)
	if call := firstCall(node); call != nil {
		at = bind.Location(call)
	}
	return b.Errorf(at, pgerr.FeatureNotSupported, "invalid publication WHERE expression").WithDetail("%s", why)
}

// firstCall finds a function call or subquery in an expression, or nil.
func firstCall(node *pg.Node) (found *pg.Node) {
	parser.Walk(node, func(m proto.Message) bool {
		if n, _ := m.(*pg.Node); found == nil && (n.GetFuncCall() != nil || n.GetSubLink() != nil) {
			found = n
		}
		return found == nil
	})
	return found
}
