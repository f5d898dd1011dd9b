package ddl

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/parser"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// object resolves the object that a statement names.
func (b *Binder) object(kind pg.ObjectType, n *pg.Node) (id desc.ID, err error) {
	list := n.GetList().GetItems()
	parts, name := bind.Names(list), n.GetString_().GetSval()
	switch kind {
	case pg.ObjectType_OBJECT_TABLE, pg.ObjectType_OBJECT_FOREIGN_TABLE, pg.ObjectType_OBJECT_VIEW, pg.ObjectType_OBJECT_MATVIEW, pg.ObjectType_OBJECT_INDEX, pg.ObjectType_OBJECT_SEQUENCE:
		r, err := b.relationNamed(parts)
		if err != nil {
			return id, err
		}
		if k := relationKeywords[kind]; r.Kind != k.kind {
			word := strings.ToLower(k.word)
			return id, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not %s %s", r.Name, article(word), word)
		}
		return r.ID(), nil
	case pg.ObjectType_OBJECT_COLUMN, pg.ObjectType_OBJECT_DEFAULT, pg.ObjectType_OBJECT_TABCONSTRAINT, pg.ObjectType_OBJECT_TRIGGER, pg.ObjectType_OBJECT_RULE, pg.ObjectType_OBJECT_POLICY:
		return b.subobjectNamed(kind, parts)
	case pg.ObjectType_OBJECT_SCHEMA:
		oid, err := b.LookupSchema(name, -1)
		return desc.ID{Class: desc.ClassSchema, OID: oid}, err
	case pg.ObjectType_OBJECT_DATABASE:
		db, err := b.database(name)
		if err != nil {
			return id, err
		}
		return db.ID(), nil
	case pg.ObjectType_OBJECT_ROLE:
		oid, err := b.role(&pg.RoleSpec{Roletype: pg.RoleSpecType_ROLESPEC_CSTRING, Rolename: name})
		return desc.ID{Class: desc.ClassRole, OID: oid}, err
	case pg.ObjectType_OBJECT_PARAMETER_ACL:
		p := b.Catalog.Find(desc.Lookup{Class: desc.ClassParameter, Name: strings.ToLower(name)})
		if p == nil {
			return id, pgerr.Newf(pgerr.UndefinedObject, "parameter ACL \"%s\" does not exist", name)
		}
		return p.ID(), nil
	case pg.ObjectType_OBJECT_EXTENSION:
		x := b.Catalog.Find(desc.Lookup{Class: desc.ClassExtension, Name: name})
		if x == nil {
			return id, pgerr.Newf(pgerr.UndefinedObject, "extension \"%s\" does not exist", name)
		}
		return x.ID(), nil
	case pg.ObjectType_OBJECT_TYPE, pg.ObjectType_OBJECT_DOMAIN:
		t, _, err := b.TypeOrShell(n.GetTypeName())
		if err != nil {
			pgerr.Of(err).Position = 0
			return id, err
		}
		if kind == pg.ObjectType_OBJECT_DOMAIN && t.Kind != types.Domain {
			return id, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a domain", strings.Join(bind.Names(n.GetTypeName().Names), "."))
		}
		return desc.ID{Class: desc.ClassType, OID: t.OID}, nil
	case pg.ObjectType_OBJECT_DOMCONSTRAINT:
		on, err := b.object(pg.ObjectType_OBJECT_DOMAIN, list[0])
		if err != nil {
			return id, err
		}
		k, err := b.domainConstraint(&desc.Type{OID: on.OID, Domain: system.Domain(b.Catalog, on.OID)}, list[1].GetString_().GetSval())
		if err != nil {
			return id, err
		}
		return desc.ID{Class: desc.ClassConstraint, OID: k.OID}, nil
	case pg.ObjectType_OBJECT_OPERATOR:
		op, err := b.operatorObject(n.GetObjectWithArgs())
		if err != nil {
			return id, err
		}
		return desc.ID{Class: desc.ClassOperator, OID: op.OID}, nil
	case pg.ObjectType_OBJECT_OPCLASS, pg.ObjectType_OBJECT_OPFAMILY:
		return b.classObject(kind, list)
	case pg.ObjectType_OBJECT_STATISTIC_EXT:
		o, err := b.statisticsNamed(parts)
		if err != nil {
			return id, err
		}
		return o.ID(), nil
	case pg.ObjectType_OBJECT_CAST:
		oid, err := b.castObject(n)
		return desc.ID{Class: desc.ClassCast, OID: oid}, err
	case pg.ObjectType_OBJECT_FUNCTION, pg.ObjectType_OBJECT_PROCEDURE, pg.ObjectType_OBJECT_ROUTINE, pg.ObjectType_OBJECT_AGGREGATE:
		fn, err := b.routineNamed(n.GetObjectWithArgs(), kind)
		if err != nil {
			return id, err
		}
		return desc.ID{Class: desc.ClassProc, OID: fn.OID}, nil
	case pg.ObjectType_OBJECT_LARGEOBJECT:
		return b.largeObject(n)
	case pg.ObjectType_OBJECT_COLLATION:
		oid, err := b.Collation(parts, -1)
		oid = types.ShownCollation(oid)
		return desc.ID{Class: desc.ClassCollation, OID: oid}, err
	}
	if class, ok := plainKinds[kind]; ok {
		return b.plainNamed(class, name)
	}
	if class, ok := builtinKinds[kind]; ok {
		if n.GetString_() != nil {
			parts = []string{name}
		}
		return b.builtinNamed(class, parts)
	}
	return id, pgerr.Unsupported("COMMENT ON %s", strings.ToUpper(strings.TrimPrefix(kind.String(), "OBJECT_")))
}

// writtenName returns an object's name as the statement spells it.
func writtenName(n *pg.Node) string {
	parts := bind.Names(n.GetList().GetItems())
	switch {
	case n.GetObjectWithArgs() != nil:
		parts = bind.Names(n.GetObjectWithArgs().Objname)
	case n.GetString_() != nil:
		parts = []string{n.GetString_().Sval}
	}
	return strings.Join(parts, ".")
}

// describeObject returns an object's kind and name as the statement spells them.
func describeObject(kind pg.ObjectType, n *pg.Node) string {
	word := "routine"
	for w, k := range addressableKinds {
		if k.kind == kind {
			word = w
		}
	}
	return word + " " + writtenName(n)
}

// relationNamed finds a relation by the parts of its name.
func (b *Binder) relationNamed(parts []string) (*desc.Relation, error) {
	if len(parts) > 3 {
		return nil, pgerr.Newf(pgerr.SyntaxError, "improper relation name (too many dotted names): %s", strings.Join(parts, "."))
	}
	return b.Named(rangeVar(parts))
}

// subobjectNamed resolves an object that belongs to a relation, and whose name is qualified by the relation's.
func (b *Binder) subobjectNamed(kind pg.ObjectType, parts []string) (id desc.ID, err error) {
	column := kind == pg.ObjectType_OBJECT_COLUMN || kind == pg.ObjectType_OBJECT_DEFAULT
	last := len(parts) - 1
	if last == 0 {
		if column {
			return id, pgerr.New(pgerr.SyntaxError, "column name must be qualified")
		}
		return id, pgerr.New(pgerr.SyntaxError, "must specify relation and object name")
	}
	name, of := parts[last], strings.Join(parts[:last], ".")
	r, err := b.relationNamed(parts[:last])
	if err != nil {
		return id, err
	}
	number := int16(0)
	if column {
		number, _ = r.Column(name)
	}
	switch kind {
	case pg.ObjectType_OBJECT_COLUMN:
		if number == 0 {
			return id, pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", name, of)
		}
		return desc.ID{Class: desc.ClassRelation, OID: r.OID, Sub: number}, nil
	case pg.ObjectType_OBJECT_DEFAULT:
		if number == 0 || r.Columns[number-1].DefaultOID == 0 {
			return id, pgerr.Newf(pgerr.UndefinedColumn, "default value for column \"%s\" of relation \"%s\" does not exist", name, of)
		}
		return desc.ID{Class: desc.ClassAttrdef, OID: r.Columns[number-1].DefaultOID}, nil
	case pg.ObjectType_OBJECT_TABCONSTRAINT:
		if id = (desc.ID{Class: desc.ClassConstraint, OID: b.constraintNamed(r, name)}); id.OID == 0 {
			err = pgerr.Newf(pgerr.UndefinedObject, "constraint \"%s\" for table \"%s\" does not exist", name, r.Name)
		}
		return id, err
	case pg.ObjectType_OBJECT_TRIGGER:
		t, err := b.triggerOf(r, name)
		if err != nil {
			return id, err
		}
		return t.ID(), nil
	case pg.ObjectType_OBJECT_POLICY:
		p := r.Policy(name)
		if p == nil {
			return id, noPolicy(r, name)
		}
		return desc.ID{Class: desc.ClassPolicy, OID: p.OID}, nil
	}
	if r.View != nil && name == "_RETURN" {
		return desc.ID{Class: desc.ClassRewrite, OID: r.View.RuleOID}, nil
	}
	i := ruleNamed(r, name)
	if i < 0 {
		return id, noRule(r, name)
	}
	return desc.ID{Class: desc.ClassRewrite, OID: r.Rules[i].OID}, nil
}

// builtinKinds has the classes of the object kinds with built-in instances. Users cannot create most of them.
var builtinKinds = map[pg.ObjectType]types.OID{
	pg.ObjectType_OBJECT_LANGUAGE: desc.ClassLanguage, pg.ObjectType_OBJECT_TABLESPACE: desc.ClassTablespace,
	pg.ObjectType_OBJECT_ACCESS_METHOD: desc.ClassAccessMethod, pg.ObjectType_OBJECT_CONVERSION: desc.ClassConversion,
	pg.ObjectType_OBJECT_TSCONFIGURATION: desc.ClassTSConfig, pg.ObjectType_OBJECT_TSDICTIONARY: desc.ClassTSDictionary,
	pg.ObjectType_OBJECT_TSPARSER: desc.ClassTSParser, pg.ObjectType_OBJECT_TSTEMPLATE: desc.ClassTSTemplate,
}

// builtinNamed finds an object of such a kind.
func (b *Binder) builtinNamed(class types.OID, parts []string) (desc.ID, error) {
	last := len(parts) - 1
	if class == desc.ClassLanguage && last == 0 {
		if oid := system.FindLanguage(b.Catalog, parts[0]); oid != 0 {
			return desc.ID{Class: class, OID: oid}, nil
		}
	}
	path := b.SearchPath
	switch {
	case last > 0:
		schema, err := b.UsableQualifierSchema(parts, -1)
		if err != nil {
			return desc.ID{}, err
		}
		path = []types.OID{schema}
	case !system.Kinds[class].InSchema:
		path = []types.OID{types.PgCatalog}
	}
	for _, schema := range path {
		if schema == types.PgCatalog {
			if oid := system.Named(class, parts[last]); oid != 0 {
				return desc.ID{Class: class, OID: oid}, nil
			}
		}
		of := desc.Lookup{Class: class, Name: parts[last]}
		if system.Kinds[class].InSchema {
			of.Namespace = schema
		}
		if o := b.Catalog.Find(of); o != nil {
			return o.ID(), nil
		}
	}
	return desc.ID{}, pgerr.Newf(pgerr.UndefinedObject, "%s \"%s\" does not exist", system.Kinds[class].Word, strings.Join(parts, "."))
}

// addressSyntax is how the parser represents an object's name and arguments.
type addressSyntax uint8

const (
	nameParts   addressSyntax = iota
	withTypes                 // parts of a name, types of arguments
	oneName                   // the following have one name
	oneType                   // which is a type's
	oneNumber                 // or a number
	typeAndName               // these have one argument
	twoTypes
)

// addressableKinds are the kinds of object that pg_get_object_address knows.
var addressableKinds = map[string]struct {
	kind pg.ObjectType
	form addressSyntax
}{
	"table": {pg.ObjectType_OBJECT_TABLE, nameParts}, "view": {pg.ObjectType_OBJECT_VIEW, nameParts},
	"materialized view": {pg.ObjectType_OBJECT_MATVIEW, nameParts}, "index": {pg.ObjectType_OBJECT_INDEX, nameParts},
	"sequence": {pg.ObjectType_OBJECT_SEQUENCE, nameParts}, "table column": {pg.ObjectType_OBJECT_COLUMN, nameParts},
	"foreign table": {pg.ObjectType_OBJECT_FOREIGN_TABLE, nameParts}, "foreign table column": {pg.ObjectType_OBJECT_COLUMN, nameParts},
	"default value": {pg.ObjectType_OBJECT_DEFAULT, nameParts}, "table constraint": {pg.ObjectType_OBJECT_TABCONSTRAINT, nameParts},
	"trigger": {pg.ObjectType_OBJECT_TRIGGER, nameParts}, "rule": {pg.ObjectType_OBJECT_RULE, nameParts}, "policy": {pg.ObjectType_OBJECT_POLICY, nameParts},
	"operator class": {pg.ObjectType_OBJECT_OPCLASS, nameParts}, "operator family": {pg.ObjectType_OBJECT_OPFAMILY, nameParts},
	"statistics object": {pg.ObjectType_OBJECT_STATISTIC_EXT, nameParts}, "collation": {pg.ObjectType_OBJECT_COLLATION, nameParts},
	"conversion": {pg.ObjectType_OBJECT_CONVERSION, nameParts}, "text search configuration": {pg.ObjectType_OBJECT_TSCONFIGURATION, nameParts},
	"text search dictionary": {pg.ObjectType_OBJECT_TSDICTIONARY, nameParts}, "text search parser": {pg.ObjectType_OBJECT_TSPARSER, nameParts},
	"text search template": {pg.ObjectType_OBJECT_TSTEMPLATE, nameParts},
	"function":             {pg.ObjectType_OBJECT_FUNCTION, withTypes}, "procedure": {pg.ObjectType_OBJECT_PROCEDURE, withTypes},
	"aggregate": {pg.ObjectType_OBJECT_AGGREGATE, withTypes}, "operator": {pg.ObjectType_OBJECT_OPERATOR, withTypes},
	"role": {pg.ObjectType_OBJECT_ROLE, oneName}, "schema": {pg.ObjectType_OBJECT_SCHEMA, oneName},
	"database": {pg.ObjectType_OBJECT_DATABASE, oneName}, "extension": {pg.ObjectType_OBJECT_EXTENSION, oneName},
	"language": {pg.ObjectType_OBJECT_LANGUAGE, oneName}, "tablespace": {pg.ObjectType_OBJECT_TABLESPACE, oneName},
	"access method": {pg.ObjectType_OBJECT_ACCESS_METHOD, oneName}, "event trigger": {pg.ObjectType_OBJECT_EVENT_TRIGGER, oneName},
	"publication": {pg.ObjectType_OBJECT_PUBLICATION, oneName}, "subscription": {pg.ObjectType_OBJECT_SUBSCRIPTION, oneName},
	"foreign-data wrapper": {pg.ObjectType_OBJECT_FDW, oneName}, "server": {pg.ObjectType_OBJECT_FOREIGN_SERVER, oneName},
	"parameter ACL": {pg.ObjectType_OBJECT_PARAMETER_ACL, oneName},
	"type":          {pg.ObjectType_OBJECT_TYPE, oneType}, "large object": {pg.ObjectType_OBJECT_LARGEOBJECT, oneNumber},
	"domain constraint": {pg.ObjectType_OBJECT_DOMCONSTRAINT, typeAndName}, "cast": {pg.ObjectType_OBJECT_CAST, twoTypes},
}

// unsupportedAddressKinds are the other kinds that PostgreSQL knows, and whether they have an address there.
var unsupportedAddressKinds = map[string]bool{
	"toast table": false, "composite type": false, "index column": false, "sequence column": false, "toast table column": false,
	"view column": false, "materialized view column": false, "composite type column": false,
	"user mapping": true, "default acl": true,
	"publication namespace": true, "publication relation": true,
	"transform": true, "operator of access method": true, "function of access method": true,
}

// Address finds an object by its kind, name and arguments.
func (b *Binder) Address(kind string, parts, args []string) (id desc.ID, err error) {
	k, ok := addressableKinds[kind]
	wrong := func(list, bound string, n int) (desc.ID, error) {
		return id, pgerr.Newf(pgerr.InvalidParameterValue, "%s list length must be %s %d", list, bound, n)
	}
	missing, known := unsupportedAddressKinds[kind]
	switch {
	case missing:
		return id, pgerr.Unsupported("pg_get_object_address for \"%s\"", kind)
	case known:
		return id, pgerr.Newf(pgerr.InvalidParameterValue, "unsupported object type \"%s\"", kind)
	case !ok:
		return id, pgerr.Newf(pgerr.InvalidParameterValue, "unrecognized object type \"%s\"", kind)
	case len(parts) == 0 && k.form <= oneName:
		return wrong("name", "at least", 1)
	case len(parts) != 1 && k.form >= oneName:
		return wrong("name", "exactly", 1)
	case len(parts) < 2 && (k.kind == pg.ObjectType_OBJECT_OPCLASS || k.kind == pg.ObjectType_OBJECT_OPFAMILY):
		return wrong("name", "at least", 2)
	case len(args) != 1 && k.form >= typeAndName:
		return wrong("argument", "exactly", 1)
	case len(args) != 2 && k.kind == pg.ObjectType_OBJECT_OPERATOR:
		return wrong("argument", "exactly", 2)
	}
	typed := func(name string) *pg.Node {
		t, failed := parser.ParseTypeName(name)
		if err == nil {
			err = failed
		}
		return &pg.Node{Node: &pg.Node_TypeName{TypeName: t}}
	}
	each := func(list []string, node func(string) *pg.Node) (out []*pg.Node) {
		for _, s := range list {
			out = append(out, node(s))
		}
		return out
	}
	var node *pg.Node
	switch k.form {
	case nameParts:
		node = pg.MakeListNode(each(parts, pg.MakeStrNode))
	case withTypes:
		node = &pg.Node{Node: &pg.Node_ObjectWithArgs{ObjectWithArgs: &pg.ObjectWithArgs{Objname: each(parts, pg.MakeStrNode), Objargs: each(args, typed)}}}
	case oneName:
		node = pg.MakeStrNode(parts[0])
	case oneType:
		node = typed(parts[0])
	case oneNumber:
		node = &pg.Node{Node: &pg.Node_Float{Float: &pg.Float{Fval: parts[0]}}}
	case typeAndName:
		node = pg.MakeListNode([]*pg.Node{typed(parts[0]), pg.MakeStrNode(args[0])})
	case twoTypes:
		node = pg.MakeListNode([]*pg.Node{typed(parts[0]), typed(args[0])})
	}
	if err != nil {
		return id, err
	}
	return b.object(k.kind, node)
}
