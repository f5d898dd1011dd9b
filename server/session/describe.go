package session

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

// objects tells what objects are called (function.Objects): pg_describe_object in
// words, pg_identify_object in parts.
type objects struct{ s *Session }

// called is what is known of one object.
type called = function.Object

// Identify tells what an object is called.
func (o objects) Identify(class, object types.OID, sub int32) (function.Object, bool, error) {
	c, err := o.find(class, object, sub)
	if err != nil {
		return function.Object{}, false, err
	}
	if c != nil {
		return *c, true, nil
	}
	kind := classWord(class)
	if sub != 0 && class == desc.ClassRelation {
		if c, err = o.find(class, object, 0); c != nil {
			kind = c.Kind
		}
		kind += " column"
	}
	return function.Object{Kind: kind}, false, err
}

// Address finds an object by its names.
func (o objects) Address(kind string, names, args []string) (class, object types.OID, sub int32, err error) {
	snapshot, err := o.s.snapshot()
	if err != nil {
		return 0, 0, 0, err
	}
	id, err := ddlbind.New(o.s.binder("", snapshot, nil, false)).Address(kind, names, args)
	return id.Class, id.OID, int32(id.Sub), err
}

// classWord is the word for the objects of a catalog of which no more is known.
func classWord(class types.OID) string {
	if k, ok := system.Kinds[class]; ok {
		return k.Word
	}
	return classWords[class]
}

var classWords = map[types.OID]string{desc.ClassRelation: "relation", desc.ClassType: "type", desc.ClassProc: "routine", desc.ClassOperator: "operator",
	desc.ClassStatisticsObject: "statistics object", desc.ClassSchema: "schema", desc.ClassRole: "role", desc.ClassDatabase: "database",
	desc.ClassExtension: "extension", desc.ClassCollation: "collation", desc.ClassConstraint: "constraint", desc.ClassAttrdef: "default value",
	desc.ClassRewrite: "rule", desc.ClassTrigger: "trigger", desc.ClassCast: "cast", desc.ClassOpClass: "operator class", desc.ClassOpFamily: "operator family",
	desc.ClassLargeObject: "large object", system.ClassAmop: "operator of access method", system.ClassAmproc: "function of access method",
	desc.ClassDefaultGrants: "default acl", 2328: "foreign-data wrapper", 1417: "server", 1418: "user mapping", 3466: "event trigger", 6243: "parameter ACL",
	desc.ClassPolicy: "policy", 6104: "publication", 6237: "publication namespace", 6106: "publication relation", 6100: "subscription", 3576: "transform"}

// kindWords are the words for the kinds of relation.
var kindWords = map[desc.RelKind]string{desc.Table: "table", desc.Index: "index", desc.SequenceKind: "sequence", desc.ViewKind: "view",
	desc.MatView: "materialized view", desc.CompositeRel: "composite type", desc.ForeignTable: "foreign table"}

func (o objects) find(class, object types.OID, sub int32) (*called, error) {
	snapshot, err := o.s.snapshot()
	if err != nil {
		return nil, err
	}
	if sub != 0 && class != desc.ClassRelation {
		return nil, pgerr.Newf(pgerr.InternalError, "invalid non-zero objectSubId for object class %d", class)
	}
	n := names(o)
	plain := func(word, name string) *called {
		return &called{Words: word + " " + name, Kind: word, Name: o.s.ident(name), Identity: o.s.ident(name), Names: []string{name}}
	}
	inSchema := func(word, shown string, schema types.OID, name string) *called {
		s := n.schemaOrTemp(schema)
		own, _ := n.SchemaName(schema)
		return &called{Words: word + " " + shown, Kind: word, Schema: o.s.ident(own), Name: o.s.ident(name),
			Identity: o.s.ident(s) + "." + o.s.ident(name), Names: []string{s, name}}
	}
	switch class {
	case desc.ClassRelation:
		rel := snapshot.Relation(object)
		if rel == nil {
			return nil, nil
		}
		c := inSchema(kindWords[rel.Kind], n.relationName(rel), rel.Schema, rel.Name)
		if sub == 0 {
			return c, nil
		}
		if int(sub) > len(rel.Columns) || sub < 0 || rel.Columns[sub-1].Dropped {
			return nil, nil
		}
		column := rel.Columns[sub-1].Name
		c.Words, c.Kind, c.Identity, c.Names = "column "+column+" of "+c.Words, c.Kind+" column", c.Identity+"."+o.s.ident(column), append(c.Names, column)
		return c, nil
	case desc.ClassType:
		if t := snapshot.Type(object); t != nil {
			c := inSchema("type", n.typeName(t), t.Schema, t.Name)
			c.Identity = n.qualifiedType(t)
			c.Names = []string{c.Identity}
			return c, nil
		}
	case desc.ClassProc:
		if f := o.s.functions(snapshot).Func(object); f != nil {
			word := map[function.Kind]string{function.Aggregate: "aggregate", function.Procedure: "procedure"}[f.Kind]
			if word == "" {
				word = "function"
			}
			args := make([]string, len(f.Args))
			for i, t := range f.Args {
				args[i] = n.qualifiedType(t)
			}
			schema, own := n.schemaOrTemp(f.Schema), snapshot.Schema(f.Schema).Name
			return &called{Words: "function " + n.functionName(snapshot, f), Kind: word, Schema: o.s.ident(own),
				Identity: o.s.ident(own) + "." + o.s.ident(f.Name) + "(" + strings.Join(args, ",") + ")", Names: []string{schema, f.Name}, Args: args}, nil
		}
	case desc.ClassOperator:
		if op := o.s.functions(snapshot).Operator(object); op != nil {
			schema, args := snapshot.Schema(op.Schema).Name, []string{n.qualifiedType(op.Left), n.qualifiedType(op.Right)}
			c := &called{Words: "operator " + n.operatorName(snapshot, op), Kind: "operator", Schema: o.s.ident(schema),
				Identity: o.s.ident(schema) + "." + op.Name + "(" + strings.Join(args, ",") + ")", Names: []string{schema, op.Name}, Args: args}
			if op.Left == nil {
				c.Args = args[1:]
			}
			return c, nil
		}
	case desc.ClassStatisticsObject:
		if x, ok := snapshot.Get(class, object).(*desc.StatisticsObject); ok {
			return inSchema("statistics object", n.shown("statistics", object, x.Schema, x.Name), x.Schema, x.Name), nil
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
			return &called{Words: "publication of table " + n.relationName(of) + " in publication " + name, Kind: "publication relation",
				Identity: o.s.ident(schema) + "." + o.s.ident(of.Name) + " in publication " + o.s.ident(name), Names: []string{schema, of.Name}, Args: []string{name}}, nil
		}
	case desc.ClassPublicationSchema:
		if p, ok := snapshot.Get(class, object).(*desc.PublicationSchema); ok {
			schema, name := snapshot.Schema(p.Schema).Name, snapshot.Get(desc.ClassPublication, p.Publication).(*desc.Publication).Name
			return &called{Words: "publication of schema " + schema + " in publication " + name, Kind: "publication namespace",
				Identity: o.s.ident(schema) + " in publication " + o.s.ident(name), Names: []string{schema}, Args: []string{name}}, nil
		}
	case desc.ClassUserMapping:
		if m, ok := snapshot.Get(class, object).(*desc.UserMapping); ok {
			role, server := "public", snapshot.Get(desc.ClassForeignServer, m.Server).(*desc.ForeignServer).Name
			if r := snapshot.Role(m.Role); r != nil {
				role = r.Name
			}
			text := " for " + role + " on server " + server
			return &called{Words: "user mapping" + text, Kind: "user mapping", Identity: o.s.ident(role) + " on server " + server, Names: []string{role}, Args: []string{server}}, nil
		}
	case desc.ClassEventTrigger, desc.ClassPublication, desc.ClassSubscription, desc.ClassForeignWrapper, desc.ClassForeignServer:
		if e, ok := snapshot.Get(class, object).(desc.PlainObject); ok {
			return plain(classWords[class], e.Common().Name), nil
		}
	case desc.ClassParameter:
		if p, ok := snapshot.Get(class, object).(*desc.Parameter); ok {
			return &called{Words: "parameter " + p.Name, Kind: classWords[class], Identity: p.Name, Names: []string{p.Name}}, nil
		}
	case desc.ClassExtension:
		if e, ok := snapshot.Get(desc.ClassExtension, object).(*desc.Extension); ok {
			return plain("extension", e.Name), nil
		}
	case desc.ClassCollation:
		if c, ok := snapshot.Get(class, object).(*desc.Collation); ok {
			return inSchema("collation", n.shown("collation", object, c.Schema, c.Name), c.Schema, c.Name), nil
		}
		if row := n.row(snapshot, class, object); row != nil {
			name := row[1].String(0)
			return inSchema("collation", o.s.ident(name), types.PgCatalog, name), nil
		}
	case desc.ClassConstraint, desc.ClassAttrdef, desc.ClassRewrite, desc.ClassPolicy, classTrigger:
		return o.part(snapshot, class, object), nil
	case desc.ClassLargeObject:
		if err := largeObjects(o).exists(object); err != nil {
			if pgerr.Of(err).Code == pgerr.UndefinedObject {
				err = nil
			}
			return nil, err
		}
		number := strconv.FormatUint(uint64(object), 10)
		return &called{Words: "large object " + number, Kind: "large object", Identity: number, Names: []string{number}}, nil
	case desc.ClassCast:
		cast := func(source, target types.OID) (*called, error) {
			from, to := snapshot.Type(source), snapshot.Type(target)
			return &called{Words: "cast from " + n.typeName(from) + " to " + n.typeName(to), Kind: "cast", Identity: "(" + n.qualifiedType(from) + " AS " + n.qualifiedType(to) + ")",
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
		return o.catalogued(snapshot, class, object)
	}
	return nil, nil
}

// schemaOrTemp is a schema's name, pg_temp for the session's own.
func (n names) schemaOrTemp(schema types.OID) string {
	if schema != 0 && schema == n.s.tempSchema {
		return "pg_temp"
	}
	name, _ := n.SchemaName(schema)
	return name
}

// qualifiedType is a type's name with its schema, but for those that SQL itself names.
func (n names) qualifiedType(t *types.Type) string {
	if t == nil {
		return "NONE"
	}
	elem := t
	if t.IsArray() {
		elem = t.Elem
	}
	if name := n.s.format.Quoting().TypeName(t, -1); elem.Schema == types.PgCatalog && n.s.format.Quoting().TypeName(elem, -1) == n.s.ident(elem.Name) {
		return n.s.ident("pg_catalog") + "." + name
	}
	if schema := n.schemaOrTemp(elem.Schema); schema != "" && elem.Schema != types.PgCatalog {
		return n.s.ident(schema) + "." + n.s.format.Quoting().TypeName(t, -1)
	}
	return n.typeName(t)
}

const classTrigger = desc.ClassTrigger

// part finds what belongs to a relation: constraint, default, rule, trigger.
func (o objects) part(snapshot catalog.Snapshot, class, object types.OID) *called {
	table := map[types.OID]int{desc.ClassConstraint: 7, desc.ClassAttrdef: 1, desc.ClassRewrite: 2, desc.ClassPolicy: 2, classTrigger: 1}[class]
	n := names(o)
	row := n.row(snapshot, class, object)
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
		return &called{Words: "constraint " + name, Kind: "domain constraint", Schema: o.s.ident(schema),
			Identity: o.s.ident(name) + " on " + domain, Names: []string{domain}, Args: []string{name}}
	}
	schema, _ := n.SchemaName(rel.Schema)
	of := kindWords[rel.Kind] + " " + n.relationName(rel)
	full := o.s.ident(schema) + "." + o.s.ident(rel.Name)
	switch class {
	case desc.ClassConstraint:
		name := row[1].String(0)
		return &called{Words: "constraint " + name + " on " + of, Kind: "table constraint", Schema: o.s.ident(schema),
			Identity: o.s.ident(name) + " on " + full, Names: []string{schema, rel.Name, name}}
	case desc.ClassRewrite, desc.ClassPolicy:
		name, word := row[1].String(0), classWords[class]
		return &called{Words: word + " " + name + " on " + of, Kind: word, Identity: o.s.ident(name) + " on " + full, Names: []string{schema, rel.Name, name}}
	case classTrigger:
		name := row[3].String(0)
		return &called{Words: "trigger " + name + " on " + of, Kind: "trigger", Identity: o.s.ident(name) + " on " + full, Names: []string{schema, rel.Name, name}}
	}
	column := rel.Columns[vector.Of[int16](row[2])[0]-1].Name
	return &called{Words: "default value for column " + column + " of " + of, Kind: "default value", Identity: "for " + full + "." + o.s.ident(column),
		Names: []string{schema, rel.Name, column}}
}

// catalogued finds a row of one of the catalogs of facts.
func (o objects) catalogued(snapshot catalog.Snapshot, class, object types.OID) (*called, error) {
	n := names(o)
	if k, ok := system.Kinds[class]; ok {
		row := n.row(snapshot, class, object)
		if row == nil {
			return nil, nil
		}
		name := row[1].String(0)
		c := &called{Words: k.Word + " " + name, Kind: k.Word, Name: o.s.ident(name), Identity: o.s.ident(name), Names: []string{name}}
		if k.InSchema {
			schema := types.OID(vector.Of[int64](row[2])[row[2].Index(0)])
			in, own := n.schemaOrTemp(schema), ""
			if own, _ = n.SchemaName(schema); k.Visible != "" {
				c.Words = k.Word + " " + n.shown(k.Visible, object, schema, name)
			}
			c.Schema, c.Identity, c.Names = o.s.ident(own), o.s.ident(in)+"."+c.Identity, []string{in, name}
		}
		return c, nil
	}
	if classWords[class] == "" {
		return nil, pgerr.Newf(pgerr.InternalError, "unrecognized object class: %d", class)
	}
	row := n.row(snapshot, class, object)
	if row == nil {
		return nil, nil
	}
	number := func(column int) types.OID { return types.OID(vector.Of[int64](row[column])[row[column].Index(0)]) }
	switch class {
	case desc.ClassOpClass, desc.ClassOpFamily:
		am, name, schema := "", row[2].String(0), number(3)
		if m := n.row(snapshot, desc.ClassAccessMethod, number(1)); m != nil {
			am = m[1].String(0)
		}
		in, _ := n.SchemaName(schema)
		visible := map[types.OID]string{desc.ClassOpClass: "opclass", desc.ClassOpFamily: "opfamily"}[class]
		using := am // PostgreSQL quotes it for a class alone
		if class == desc.ClassOpClass {
			using = o.s.ident(am)
		}
		return &called{Words: fmt.Sprintf("%s %s for access method %s", classWords[class], n.shown(visible, object, schema, name), am), Kind: classWords[class],
			Schema: o.s.ident(in), Name: o.s.ident(name),
			Identity: o.s.ident(in) + "." + o.s.ident(name) + " USING " + using, Names: []string{am, in, name}}, nil
	case system.ClassAmop, system.ClassAmproc: // members of families: family, left and right type, number, …, operator or function
		family, err := o.find(desc.ClassOpFamily, number(1), 0)
		of, at := desc.ClassProc, 5
		if class == system.ClassAmop {
			of, at = desc.ClassOperator, 6
		}
		does, failed := o.find(of, number(at), 0)
		if err = cmp.Or(err, failed); err != nil || family == nil || does == nil {
			return nil, err
		}
		left, right := snapshot.Type(number(2)), snapshot.Type(number(3))
		word, which := strings.Fields(classWords[class])[0], strconv.Itoa(int(vector.Of[int16](row[4])[row[4].Index(0)]))
		args := []string{n.qualifiedType(left), n.qualifiedType(right)}
		return &called{Kind: classWords[class], Names: append(family.Names, which), Args: args,
			Words:    fmt.Sprintf("%s %s (%s, %s) of %s: %s", word, which, n.typeName(left), n.typeName(right), family.Words, strings.TrimPrefix(does.Words, does.Kind+" ")),
			Identity: fmt.Sprintf("%s %s (%s) of %s", word, which, strings.Join(args, ", "), family.Identity)}, nil
	}
	return nil, nil
}
