package introspect

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// Identify implements pg_identify_object.
func (n Inspector) Identify(class, object types.OID, sub int32) (function.Object, bool, error) {
	c, err := n.Describe(class, object, sub)
	if err != nil {
		return function.Object{}, false, err
	}
	if c != nil {
		return *c, true, nil
	}
	kind := className(class)
	if sub != 0 && class == desc.ClassRelation {
		if c, err = n.Describe(class, object, 0); c != nil {
			kind = c.Kind
		}
		kind += " column"
	}
	return function.Object{Kind: kind}, false, err
}

// Address finds an object by its names.
func (n Inspector) Address(kind string, names, args []string) (class, object types.OID, sub int32, err error) {
	snapshot, err := n.env.Catalog()
	if err != nil {
		return 0, 0, 0, err
	}
	id, err := ddlbind.New(n.env.Binder("", snapshot)).Address(kind, names, args)
	return id.Class, id.OID, int32(id.Sub), err
}

// className returns the generic object type of a catalog.
func className(class types.OID) string {
	if k, ok := system.Kinds[class]; ok {
		return k.Word
	}
	return classNames[class]
}

var classNames = map[types.OID]string{desc.ClassRelation: "relation", desc.ClassType: "type", desc.ClassProc: "routine", desc.ClassOperator: "operator",
	desc.ClassStatisticsObject: "statistics object", desc.ClassSchema: "schema", desc.ClassRole: "role", desc.ClassDatabase: "database",
	desc.ClassExtension: "extension", desc.ClassCollation: "collation", desc.ClassConstraint: "constraint", desc.ClassAttrdef: "default value",
	desc.ClassRewrite: "rule", desc.ClassTrigger: "trigger", desc.ClassCast: "cast", desc.ClassOpClass: "operator class", desc.ClassOpFamily: "operator family",
	desc.ClassLargeObject: "large object", system.ClassAmop: "operator of access method", system.ClassAmproc: "function of access method",
	desc.ClassDefaultGrants: "default acl", 2328: "foreign-data wrapper", 1417: "server", 1418: "user mapping", 3466: "event trigger", 6243: "parameter ACL",
	desc.ClassPolicy: "policy", 6104: "publication", 6237: "publication namespace", 6106: "publication relation", 6100: "subscription", 3576: "transform"}

// RelKindNames are the names of relation kinds in messages.
var RelKindNames = map[desc.RelKind]string{desc.Table: "table", desc.Index: "index", desc.SequenceKind: "sequence", desc.ViewKind: "view",
	desc.MatView: "materialized view", desc.CompositeRel: "composite type", desc.ForeignTable: "foreign table", desc.StateKind: "toast table"}

// Describe returns the names of an object, or nil if it does not exist.
func (n Inspector) Describe(class, object types.OID, sub int32) (*function.Object, error) {
	snapshot, err := n.env.Catalog()
	if err != nil {
		return nil, err
	}
	if sub != 0 && class != desc.ClassRelation {
		return nil, pgerr.Newf(pgerr.InternalError, "invalid non-zero objectSubId for object class %d", class)
	}
	plain := func(word, name string) *function.Object {
		return &function.Object{Words: word + " " + name, Kind: word, Name: n.ident(name), Identity: n.ident(name), Names: []string{name}}
	}
	inSchema := func(word, shown string, schema types.OID, name string) *function.Object {
		s := n.schemaOrTemp(schema)
		own, _ := n.SchemaName(schema)
		return &function.Object{Words: word + " " + shown, Kind: word, Schema: n.ident(own), Name: n.ident(name),
			Identity: n.ident(s) + "." + n.ident(name), Names: []string{s, name}}
	}
	switch class {
	case desc.ClassRelation:
		rel := snapshot.Relation(object)
		if rel == nil {
			return nil, nil
		}
		c := inSchema(RelKindNames[rel.Kind], n.relationName(rel), rel.Schema, rel.Name)
		if sub == 0 {
			return c, nil
		}
		if int(sub) > len(rel.Columns) || sub < 0 || rel.Columns[sub-1].Dropped {
			return nil, nil
		}
		column := rel.Columns[sub-1].Name
		c.Words, c.Kind, c.Identity, c.Names = "column "+column+" of "+c.Words, c.Kind+" column", c.Identity+"."+n.ident(column), append(c.Names, column)
		return c, nil
	case desc.ClassType:
		if t := snapshot.Type(object); t != nil {
			c := inSchema("type", n.TypeName(t), t.Schema, t.Name)
			c.Identity = n.qualifiedType(t)
			c.Names = []string{c.Identity}
			return c, nil
		}
	case desc.ClassProc:
		if f := n.env.Functions(snapshot).Func(object); f != nil {
			word := cmp.Or(map[function.Kind]string{function.Aggregate: "aggregate", function.Procedure: "procedure"}[f.Kind], "function")
			args := make([]string, len(f.Args))
			for i, t := range f.Args {
				args[i] = n.qualifiedType(t)
			}
			schema, own := n.schemaOrTemp(f.Schema), snapshot.Schema(f.Schema).Name
			return &function.Object{Words: "function " + n.functionName(snapshot, f), Kind: word, Schema: n.ident(own),
				Identity: n.ident(own) + "." + n.ident(f.Name) + "(" + strings.Join(args, ",") + ")", Names: []string{schema, f.Name}, Args: args}, nil
		}
	case desc.ClassOperator:
		if op := n.env.Functions(snapshot).Operator(object); op != nil {
			schema, args := snapshot.Schema(op.Schema).Name, []string{n.qualifiedType(op.Left), n.qualifiedType(op.Right)}
			c := &function.Object{Words: "operator " + n.operatorName(snapshot, op), Kind: "operator", Schema: n.ident(schema),
				Identity: n.ident(schema) + "." + op.Name + "(" + strings.Join(args, ",") + ")", Names: []string{schema, op.Name}, Args: args}
			if op.Left == nil {
				c.Args = args[1:]
			}
			return c, nil
		}
	case desc.ClassStatisticsObject:
		if x, ok := snapshot.Get(class, object).(*desc.StatisticsObject); ok {
			return inSchema("statistics object", n.displayName("statistics", object, x.Schema, x.Name), x.Schema, x.Name), nil
		}
	case desc.ClassSchema:
		if x := snapshot.Schema(object); x != nil {
			return plain("schema", x.Name), nil
		}
	case desc.ClassRole:
		if r := snapshot.Role(object); r != nil {
			return plain("role", r.Name), nil
		}
	case desc.ClassDatabase:
		if d, ok := snapshot.Get(desc.ClassDatabase, object).(*desc.Database); ok {
			return plain("database", d.Name), nil
		}
	case desc.ClassPublicationTable:
		if p, ok := snapshot.Get(class, object).(*desc.PublicationTable); ok {
			of, name := snapshot.Relation(p.Relation), snapshot.Get(desc.ClassPublication, p.Publication).(*desc.Publication).Name
			schema := n.schemaOrTemp(of.Schema)
			return &function.Object{Words: "publication of table " + n.relationName(of) + " in publication " + name, Kind: "publication relation",
				Identity: n.ident(schema) + "." + n.ident(of.Name) + " in publication " + n.ident(name), Names: []string{schema, of.Name}, Args: []string{name}}, nil
		}
	case desc.ClassPublicationSchema:
		if p, ok := snapshot.Get(class, object).(*desc.PublicationSchema); ok {
			schema, name := snapshot.Schema(p.Schema).Name, snapshot.Get(desc.ClassPublication, p.Publication).(*desc.Publication).Name
			return &function.Object{Words: "publication of schema " + schema + " in publication " + name, Kind: "publication namespace",
				Identity: n.ident(schema) + " in publication " + n.ident(name), Names: []string{schema}, Args: []string{name}}, nil
		}
	case desc.ClassUserMapping:
		if m, ok := snapshot.Get(class, object).(*desc.UserMapping); ok {
			role, server := "public", snapshot.Get(desc.ClassForeignServer, m.Server).(*desc.ForeignServer).Name
			if r := snapshot.Role(m.Role); r != nil {
				role = r.Name
			}
			text := " for " + role + " on server " + server
			return &function.Object{Words: "user mapping" + text, Kind: "user mapping", Identity: n.ident(role) + " on server " + server, Names: []string{role}, Args: []string{server}}, nil
		}
	case desc.ClassEventTrigger, desc.ClassPublication, desc.ClassSubscription, desc.ClassForeignWrapper, desc.ClassForeignServer:
		if e, ok := snapshot.Get(class, object).(desc.PlainObject); ok {
			return plain(classNames[class], e.Common().Name), nil
		}
	case desc.ClassParameter:
		if p, ok := snapshot.Get(class, object).(*desc.Parameter); ok {
			return &function.Object{Words: "parameter " + p.Name, Kind: classNames[class], Identity: p.Name, Names: []string{p.Name}}, nil
		}
	case desc.ClassExtension:
		if e, ok := snapshot.Get(desc.ClassExtension, object).(*desc.Extension); ok {
			return plain("extension", e.Name), nil
		}
	case desc.ClassCollation:
		if c, ok := snapshot.Get(class, object).(*desc.Collation); ok {
			return inSchema("collation", n.displayName("collation", object, c.Schema, c.Name), c.Schema, c.Name), nil
		}
		if row := n.CatalogRow(snapshot, class, object); row != nil {
			name := row[1].String(0)
			return inSchema("collation", n.ident(name), types.PgCatalog, name), nil
		}
	case desc.ClassConstraint, desc.ClassAttrdef, desc.ClassRewrite, desc.ClassPolicy, desc.ClassTrigger:
		return n.describeRelationPart(snapshot, class, object), nil
	case desc.ClassLargeObject:
		if err := n.env.CheckLargeObject(object); err != nil {
			if pgerr.Of(err).Code == pgerr.UndefinedObject {
				err = nil
			}
			return nil, err
		}
		number := strconv.FormatUint(uint64(object), 10)
		return &function.Object{Words: "large object " + number, Kind: "large object", Identity: number, Names: []string{number}}, nil
	case desc.ClassCast:
		cast := func(source, target types.OID) (*function.Object, error) {
			from, to := snapshot.Type(source), snapshot.Type(target)
			return &function.Object{Words: "cast from " + n.TypeName(from) + " to " + n.TypeName(to), Kind: "cast", Identity: "(" + n.qualifiedType(from) + " AS " + n.qualifiedType(to) + ")",
				Names: []string{n.qualifiedType(from)}, Args: []string{n.qualifiedType(to)}}, nil
		}
		if c, ok := snapshot.Get(desc.ClassCast, object).(*desc.Cast); ok {
			return cast(c.Source, c.Target)
		}
		for _, c := range types.Casts() {
			if c.OID == object {
				return cast(c.Source, c.Target)
			}
		}
		for t := range snapshot.All(desc.ClassType) {
			if r := t.(*desc.Type).Range; r != nil && r.Cast == object {
				return cast(t.ID().OID, r.Multirange)
			}
		}
	default:
		return n.describeCatalogRow(snapshot, class, object)
	}
	return nil, nil
}

// schemaOrTemp returns a schema's name, pg_temp for the session's own.
func (n Inspector) schemaOrTemp(schema types.OID) string {
	if schema != 0 && schema == n.env.TempSchemaOID() {
		return "pg_temp"
	}
	name, _ := n.SchemaName(schema)
	return name
}

// qualifiedType returns a type's name with its schema, but for those that SQL itself names.
func (n Inspector) qualifiedType(t *types.Type) string {
	if t == nil {
		return "NONE"
	}
	elem := t
	if t.IsArray() {
		elem = t.Elem
	}
	if name := n.env.Format().Quoting().TypeName(t, -1); elem.Schema == types.PgCatalog && n.env.Format().Quoting().TypeName(elem, -1) == n.ident(elem.Name) {
		return n.ident("pg_catalog") + "." + name
	}
	if schema := n.schemaOrTemp(elem.Schema); schema != "" && elem.Schema != types.PgCatalog {
		return n.ident(schema) + "." + n.env.Format().Quoting().TypeName(t, -1)
	}
	return n.TypeName(t)
}

// describeRelationPart describes a relation's constraint, default, rule or trigger.
func (n Inspector) describeRelationPart(snapshot catalog.Snapshot, class, object types.OID) *function.Object {
	table := map[types.OID]int{desc.ClassConstraint: 7, desc.ClassAttrdef: 1, desc.ClassRewrite: 2, desc.ClassPolicy: 2, desc.ClassTrigger: 1}[class]
	row := n.CatalogRow(snapshot, class, object)
	if row == nil {
		return nil
	}
	rel := snapshot.Relation(types.OID(vector.Of[int64](row[table])[0]))
	if rel == nil {
		d := system.DomainOf(snapshot, object)
		if d == nil {
			return nil
		}
		name, domain := row[1].String(0), n.qualifiedType(snapshot.Type(d.OID))
		schema, _ := n.SchemaName(d.Schema)
		return &function.Object{Words: "constraint " + name, Kind: "domain constraint", Schema: n.ident(schema),
			Identity: n.ident(name) + " on " + domain, Names: []string{domain}, Args: []string{name}}
	}
	schema, _ := n.SchemaName(rel.Schema)
	of := RelKindNames[rel.Kind] + " " + n.relationName(rel)
	full := n.ident(schema) + "." + n.ident(rel.Name)
	switch class {
	case desc.ClassConstraint:
		name := row[1].String(0)
		return &function.Object{Words: "constraint " + name + " on " + of, Kind: "table constraint", Schema: n.ident(schema),
			Identity: n.ident(name) + " on " + full, Names: []string{schema, rel.Name, name}}
	case desc.ClassRewrite, desc.ClassPolicy:
		name, word := row[1].String(0), classNames[class]
		return &function.Object{Words: word + " " + name + " on " + of, Kind: word, Identity: n.ident(name) + " on " + full, Names: []string{schema, rel.Name, name}}
	case desc.ClassTrigger:
		name := row[3].String(0)
		return &function.Object{Words: "trigger " + name + " on " + of, Kind: "trigger", Identity: n.ident(name) + " on " + full, Names: []string{schema, rel.Name, name}}
	}
	column := rel.Columns[vector.Of[int16](row[2])[0]-1].Name
	return &function.Object{Words: "default value for column " + column + " of " + of, Kind: "default value", Identity: "for " + full + "." + n.ident(column),
		Names: []string{schema, rel.Name, column}}
}

// describeCatalogRow describes an object from its row in a system catalog.
func (n Inspector) describeCatalogRow(snapshot catalog.Snapshot, class, object types.OID) (*function.Object, error) {
	if k, ok := system.Kinds[class]; ok {
		row := n.CatalogRow(snapshot, class, object)
		if row == nil {
			return nil, nil
		}
		name := row[1].String(0)
		c := &function.Object{Words: k.Word + " " + name, Kind: k.Word, Name: n.ident(name), Identity: n.ident(name), Names: []string{name}}
		if k.InSchema {
			schema := types.OID(vector.Of[int64](row[2])[row[2].Index(0)])
			in, own := n.schemaOrTemp(schema), ""
			if own, _ = n.SchemaName(schema); k.Visible != "" {
				c.Words = k.Word + " " + n.displayName(k.Visible, object, schema, name)
			}
			c.Schema, c.Identity, c.Names = n.ident(own), n.ident(in)+"."+c.Identity, []string{in, name}
		}
		return c, nil
	}
	if classNames[class] == "" {
		return nil, pgerr.Newf(pgerr.InternalError, "unrecognized object class: %d", class)
	}
	row := n.CatalogRow(snapshot, class, object)
	if row == nil {
		return nil, nil
	}
	number := func(column int) types.OID { return types.OID(vector.Of[int64](row[column])[row[column].Index(0)]) }
	switch class {
	case desc.ClassOpClass, desc.ClassOpFamily:
		am, name, schema := "", row[2].String(0), number(3)
		if m := n.CatalogRow(snapshot, desc.ClassAccessMethod, number(1)); m != nil {
			am = m[1].String(0)
		}
		in, _ := n.SchemaName(schema)
		visible := map[types.OID]string{desc.ClassOpClass: "opclass", desc.ClassOpFamily: "opfamily"}[class]
		using := am // PostgreSQL quotes it only for a class
		if class == desc.ClassOpClass {
			using = n.ident(am)
		}
		return &function.Object{Words: fmt.Sprintf("%s %s for access method %s", classNames[class], n.displayName(visible, object, schema, name), am), Kind: classNames[class],
			Schema: n.ident(in), Name: n.ident(name),
			Identity: n.ident(in) + "." + n.ident(name) + " USING " + using, Names: []string{am, in, name}}, nil
	case system.ClassAmop, system.ClassAmproc: // members of families: family, left and right type, number, …, operator or function
		family, err := n.Describe(desc.ClassOpFamily, number(1), 0)
		of, at := desc.ClassProc, 5
		if class == system.ClassAmop {
			of, at = desc.ClassOperator, 6
		}
		does, failed := n.Describe(of, number(at), 0)
		if err = cmp.Or(err, failed); err != nil || family == nil || does == nil {
			return nil, err
		}
		left, right := snapshot.Type(number(2)), snapshot.Type(number(3))
		word, which := strings.Fields(classNames[class])[0], strconv.Itoa(int(vector.Of[int16](row[4])[row[4].Index(0)]))
		args := []string{n.qualifiedType(left), n.qualifiedType(right)}
		return &function.Object{Kind: classNames[class], Names: append(family.Names, which), Args: args,
			Words:    fmt.Sprintf("%s %s (%s, %s) of %s: %s", word, which, n.TypeName(left), n.TypeName(right), family.Words, strings.TrimPrefix(does.Words, does.Kind+" ")),
			Identity: fmt.Sprintf("%s %s (%s) of %s", word, which, strings.Join(args, ", "), family.Identity)}, nil
	}
	return nil, nil
}
