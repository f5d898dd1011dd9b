package ddl

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/types"
	"datapunk/types/format"
)

// describer names objects as PostgreSQL's messages do, with their schemas where the search path does not find them.
type describer struct{ editor }

// describeDefaults describes an entry of pg_default_acl.
func (x describer) describeDefaults(g *desc.DefaultGrants) string {
	what := map[byte]string{'r': "relations", 's': "sequences", 'f': "functions", 'T': "types", 'n': "schemas", 'L': "large objects"}[g.Class]
	text := "default privileges on new " + what + " belonging to role " + x.Writer.Snapshot().Role(g.Role).Name
	if s := x.Writer.Snapshot().Schema(g.Schema); s != nil {
		text += " in schema " + s.Name
	}
	return text
}

// describe returns the kind and name of an object, like PostgreSQL's getObjectDescription.
func (x describer) describe(o dropTarget) string {
	switch {
	case o.id.Class == desc.ClassConstraint && o.table == nil && x.Writer.Snapshot().OwningRelation(o.id.OID) != nil:
		o.table = x.Writer.Snapshot().OwningRelation(o.id.OID)
		return x.describe(o)
	case o.id.Class == desc.ClassConstraint && o.table == nil:
		t := system.DomainOf(x.Writer.Snapshot(), o.id.OID)
		i := slices.IndexFunc(t.Domain.Checks, func(c desc.Check) bool { return c.OID == o.id.OID })
		return "constraint " + t.Domain.Checks[i].Name
	case o.id.Class == desc.ClassConstraint:
		if r, k := system.FindNotNull(x.Writer.Snapshot(), o.id.OID); r != nil {
			return "constraint " + k.Name + " on table " + x.relationName(r)
		}
		for _, f := range constraintsOf(o.table) {
			if f.oid == o.id.OID {
				return "constraint " + f.name + " on table " + x.relationName(o.table)
			}
		}
	case o.id.Class == desc.ClassAttrdef:
		for _, c := range o.table.Columns {
			if c.DefaultOID == o.id.OID {
				return "default value for column " + c.Name + " of table " + x.relationName(o.table)
			}
		}
	}
	sub := o.id.Sub
	switch o := x.Writer.Snapshot().Get(o.id.Class, o.id.OID).(type) {
	case *desc.Schema:
		return "schema " + format.QuoteIdent(o.Name)
	case *desc.Relation:
		if o.Kind == desc.CompositeRel && sub == 0 {
			return "type " + x.relationName(o)
		}
		name := relationKindNames[o.Kind] + " " + x.relationName(o)
		if sub > 0 {
			return "column " + o.Columns[sub-1].Name + " of " + name
		}
		return name
	case *desc.Extension:
		return "extension " + o.Name
	case *desc.TriggerDef:
		on := x.Writer.Snapshot().Relation(o.Table)
		return "trigger " + o.Name + " on " + relationKindNames[on.Kind] + " " + x.relationName(on)
	case *desc.Type:
		return "type " + x.typeNamed(o.OID)
	case *desc.Function:
		return "function " + x.functionName(o)
	case desc.PlacedObject:
		found, _, _ := x.Env.Objects.Identify(o.ID().Class, o.ID().OID, 0)
		return found.Words
	case *desc.PublicationTable:
		return "publication of table " + x.relationName(x.Writer.Snapshot().Relation(o.Relation)) + " in publication " + x.Writer.Snapshot().Get(desc.ClassPublication, o.Publication).(*desc.Publication).Name
	case *desc.PublicationSchema:
		return "publication of schema " + x.Writer.Snapshot().Schema(o.Schema).Name + " in publication " + x.Writer.Snapshot().Get(desc.ClassPublication, o.Publication).(*desc.Publication).Name
	case *desc.UserMapping:
		found, _, _ := x.Env.Objects.Identify(o.ID().Class, o.ID().OID, 0)
		return found.Words
	case desc.PlainObject:
		return globalObjectKinds[o.ID().Class] + " " + o.Common().Name
	case *desc.Operator:
		return "operator " + x.operatorName(o)
	case *desc.OperatorClass, *desc.OperatorFamily:
		return x.className(o)
	case *desc.Cast:
		return "cast from " + x.typeNamed(o.Source) + " to " + x.typeNamed(o.Target)
	}
	if o.id.Class == desc.ClassRewrite {
		i := slices.IndexFunc(o.table.Rules, func(r desc.Rule) bool { return r.OID == o.id.OID })
		return "rule " + o.table.Rules[i].Name + " on " + relationKindNames[o.table.Kind] + " " + x.relationName(o.table)
	}
	if o.id.Class == desc.ClassPolicy {
		return x.policyName(o.table, o.id.OID)
	}
	if o.id.Class == desc.ClassOpClass {
		return "operator class " + system.ExtendedClasses()[o.id.OID] + " for access method gist"
	}
	if o.id.Class == desc.ClassType { // a row type or an array
		return "type " + x.typeNamed(o.id.OID)
	}
	return "object"
}

// relationName returns the name of a relation, qualified if the search path does not find it.
func (x describer) relationName(r *desc.Relation) string {
	for _, schema := range x.searchPath() {
		if found := x.Writer.Snapshot().RelationNamed(schema, r.Name); found != nil {
			if found.OID == r.OID {
				return format.QuoteIdent(r.Name)
			}
			break
		}
	}
	return x.qualified(r)
}

// functionName returns the name and argument types of a function, qualified if the search path does not find it.
func (x describer) functionName(f *desc.Function) string {
	var args []string
	for i := range f.Args {
		if f.Args[i].Input() {
			args = append(args, x.typeNamed(f.Args[i].Type))
		}
	}
	name := format.QuoteIdent(f.Name) + "(" + strings.Join(args, ",") + ")"
	for _, schema := range x.searchPath() {
		if schema == x.Temporary { // functions are never looked up there
			continue
		}
		lookup := f.Lookup()
		lookup.Namespace = schema
		if found := x.Writer.Snapshot().Find(lookup); found != nil {
			if found.ID() == f.ID() {
				return name
			}
			break
		}
	}
	return format.QuoteIdent(x.Writer.Snapshot().Schema(f.Schema).Name) + "." + name
}

// className describes an operator class or family, qualified if the search path does not find it.
func (x describer) className(o desc.Object) string {
	what, f := classOf(o)
	name := format.QuoteIdent(f.Name)
	for _, schema := range x.searchPath() {
		if found := x.Writer.Snapshot().Find(desc.OpClassLookup(o.ID().Class, f.Method, schema, f.Name)); found != nil {
			if found.ID() == o.ID() {
				return what + " " + name + " for access method " + f.Method
			}
			break
		}
	}
	return what + " " + format.QuoteIdent(x.Writer.Snapshot().Schema(f.Schema).Name) + "." + name + " for access method " + f.Method
}

// operatorName returns the name and operand types of an operator, qualified if the search path does not find it.
func (x describer) operatorName(o *desc.Operator) string {
	operand := func(oid types.OID) string {
		if oid == 0 {
			return "NONE"
		}
		return x.typeNamed(oid)
	}
	name := o.Name + "(" + operand(o.Left) + "," + operand(o.Right) + ")"
	for _, schema := range x.searchPath() {
		if found := x.Writer.Snapshot().Find(desc.OperatorNamed(schema, o.Name, o.Left, o.Right)); found != nil && found.ID() == o.ID() {
			return name
		}
	}
	return x.Writer.Snapshot().Schema(o.Schema).Name + "." + name
}

// policyName describes a row-level security policy of r.
func (x describer) policyName(r *desc.Relation, policy types.OID) string {
	i := slices.IndexFunc(r.Policies, func(p desc.Policy) bool { return p.OID == policy })
	return "policy " + r.Policies[i].Name + " on table " + x.relationName(r)
}

func (x describer) roleName(oid types.OID) string {
	if r := x.Writer.Snapshot().Role(oid); r != nil {
		return r.Name
	}
	return oidText(oid)
}

// typeNamed returns the name of the type with the given OID.
func (x describer) typeNamed(oid types.OID) string { return x.typeName(x.Writer.Snapshot().Type(oid)) }

// typeName returns the name of a type, qualified if the search path does not find it.
func (x describer) typeName(t *types.Type) string {
	snapshot := x.Writer.Snapshot()
	suffix := ""
	if t.IsArray() {
		t, suffix = t.Elem, "[]"
	}
	if t.OID < desc.FirstUser && t.Schema != system.InformationSchema {
		return format.TypeName(t, -1) + suffix
	}
	for _, schema := range x.searchPath() {
		if found := snapshot.TypeNamed(schema, t.Name); found != nil {
			if found.OID == t.OID {
				return format.QuoteIdent(t.Name) + suffix
			}
			break
		}
	}
	return format.QuoteIdent(snapshot.Schema(t.Schema).Name) + "." + format.QuoteIdent(t.Name) + suffix
}
