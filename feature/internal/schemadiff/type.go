package schemadiff

import (
	"slices"
	"strconv"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/types"
	"datapunk/types/charset"
)

func (m *model) userType(t *desc.Type) {
	if t.Parts != 0 { // a multirange comes with its range
		return
	}
	kind := "TYPE"
	if t.Domain != nil {
		kind = "DOMAIN"
	}
	o := m.addPlaced(t, kind, desc.Placed{Name: t.Name, Schema: t.Schema, Owner: t.Owner}, "", typeRank)
	m.byID[desc.ID{Class: desc.ClassType, OID: t.Array}] = o
	o.holdsData, o.create = true, "CREATE "+o.target
	o.acl = m.acl('T', t.Owner, system.GrantsOn(m.catalog, t.ID()), o.target)
	switch {
	case t.Domain != nil:
		m.domain(o, t)
	case t.Range != nil:
		m.rangeType(o, t.Range)
	case t.Base != nil:
		m.baseType(o, t.Base)
	default:
		o.shape = sliceutil.Map(t.Labels, func(l types.Label) string { return literal(l.Name) })
		o.create += " AS ENUM (" + list(o.shape...) + ")"
		o.alter = o.addLabels
	}
}

// addLabels is the alter function of an enum. Labels can be added, but neither removed nor reordered.
func (o *object) addLabels(old *object) (sql []string, ok bool) {
	if t, ok := old.source.(*desc.Type); !ok || t.Domain != nil || t.Range != nil || t.Base != nil {
		return nil, false
	}
	rest := old.shape
	for _, label := range o.shape {
		switch {
		case len(rest) == 0:
			sql = append(sql, "ALTER "+o.target+" ADD VALUE "+label)
		case rest[0] == label:
			rest = rest[1:]
		default:
			sql = append(sql, "ALTER "+o.target+" ADD VALUE "+label+" BEFORE "+rest[0])
		}
	}
	return sql, len(rest) == 0
}

func (m *model) domain(o *object, t *desc.Type) {
	d, name, alter := t.Domain, m.qualified(t.Schema, t.Name), "ALTER "+o.target
	o.create += " AS " + m.typeName(d.Base, d.Mod) + m.collate(d.Collation, d.Base)
	o.needs = []desc.ID{{Class: desc.ClassType, OID: d.Base}, {Class: desc.ClassCollation, OID: d.Collation}}
	if d.NotNull {
		o.set("null", alter+" SET NOT NULL", alter+" DROP NOT NULL")
	}
	if d.Default != "" {
		part := m.addPart(o, desc.ID{Class: defaultClass, OID: t.OID}, "default", typeRank)
		part.create, part.drop, part.needs = alter+" SET DEFAULT "+m.expression(d.Default, 0), alter+" DROP DEFAULT", mentioned(d.Default, 0)
	}
	for _, c := range d.Checks {
		check := m.add(constraintID(c.OID), "constraint "+name+"."+m.ident(c.Name), typeRank)
		check.with, check.needs, check.definition, check.owner = o.id, mentioned(c.Expr, 0), m.printed("constraint", c.OID), t.Owner
		check.create, check.drop = alter+" ADD CONSTRAINT "+m.ident(c.Name)+" "+check.definition, alter+" DROP CONSTRAINT "+m.ident(c.Name)
		check.validating(alter, m.ident(c.Name))
		m.comment(check, check.id, "CONSTRAINT "+m.ident(c.Name)+" ON DOMAIN "+name)
	}
}

func (m *model) rangeType(o *object, r *desc.RangeDef) {
	multirange := m.catalog.Get(desc.ClassType, r.Multirange).(*desc.Type)
	m.byID[multirange.ID()], m.byID[desc.ID{Class: desc.ClassType, OID: multirange.Array}] = o, o
	options := []string{"subtype = " + m.typeName(r.Subtype, -1), m.reference("subtype_opclass", desc.ClassOpClass, r.OpClass),
		m.callback("subtype_diff", r.Diff), "multirange_type_name = " + m.qualified(multirange.Schema, multirange.Name)}
	if m.collate(r.Collation, r.Subtype) != "" {
		options = append(options, "collation = "+m.names.Collation(r.Collation))
	}
	o.create += " AS RANGE (" + list(options...) + ")"
}

func baseTypeFunctions(b *desc.BaseDef) []types.OID {
	return []types.OID{b.Input, b.Output, b.Receive, b.Send, b.ModIn, b.ModOut, b.Subscript}
}

// baseType adds a shell type, on which the type's own functions depend instead of the type.
func (m *model) baseType(o *object, b *desc.BaseDef) {
	if b.Input == 0 {
		return
	}
	shell := m.add(desc.ID{Class: shellClass, OID: o.id.OID}, "shell of "+o.key, typeRank)
	shell.label, shell.create, shell.after = o.label, o.create, o.after
	o.needs, o.drop = append(o.needs, shell.id), o.drop+" CASCADE"
	var options []string
	for i, name := range []string{"INPUT", "OUTPUT", "RECEIVE", "SEND", "TYPMOD_IN", "TYPMOD_OUT", "SUBSCRIPT"} {
		options = append(options, m.callback(name, baseTypeFunctions(b)[i]))
	}
	options = append(options, textutil.When(b.Length > 0, "INTERNALLENGTH = "+strconv.Itoa(int(b.Length))), textutil.When(b.ByValue, "PASSEDBYVALUE"),
		"ALIGNMENT = "+map[byte]string{'c': "char", 's': "int2", 'i': "int4", 'd': "double"}[b.Align], "STORAGE = "+storageNames[b.Storage],
		"CATEGORY = "+literal(string(b.Category)), "DELIMITER = "+literal(string(b.Delimiter)),
		textutil.When(b.Preferred, "PREFERRED = true"), textutil.When(b.Collatable, "COLLATABLE = true"))
	if b.Default != nil {
		options = append(options, "DEFAULT = "+literal(*b.Default))
	}
	o.create += " (" + list(options...) + ")"
}

// definedBy reports whether a function is one of a base type's own.
func (m *model) definedBy(id desc.ID, function types.OID) bool {
	t, ok := m.catalog.Get(id.Class, id.OID).(*desc.Type)
	return ok && t.Base != nil && slices.Contains(baseTypeFunctions(t.Base), function)
}

func (m *model) collation(c *desc.Collation) {
	o := m.addPlaced(c, "COLLATION", c.Placed, "", typeRank)
	locale := "locale = " + literal(c.Locale)
	if c.Locale == "" {
		locale = "lc_collate = " + literal(c.Collate) + ", lc_ctype = " + literal(c.Ctype)
	}
	provider := map[byte]string{'i': "icu", 'c': "libc", 'b': "builtin"}[c.Provider]
	o.create = "CREATE " + o.target + " (" + list(textutil.When(provider != "", "provider = "+provider), locale, textutil.When(c.Loose, "deterministic = false")) + ")"
}

func (m *model) conversion(c *desc.Conversion) {
	o := m.addPlaced(c, "CONVERSION", c.Placed, "", operatorRank)
	o.create = "CREATE " + textutil.When(c.Default, "DEFAULT ") + o.target + " FOR " + literal(charset.ByID(c.From).Name) + " TO " +
		literal(charset.ByID(c.To).Name) + " FROM " + m.nameOf(desc.ClassProc, c.Function)
}

func (m *model) cast(c *desc.Cast) {
	o := m.addNamed(c, "CAST", "("+m.typeName(c.Source, -1)+" AS "+m.typeName(c.Target, -1)+")", operatorRank, 0)
	method := map[types.CastMethod]string{types.ByIO: " WITH INOUT", types.Binary: " WITHOUT FUNCTION"}[c.Method]
	if c.Func != 0 {
		method = " WITH FUNCTION " + m.signature(c.Func)
	}
	o.create = "CREATE " + o.target + method + map[types.CastContext]string{types.Implicit: " AS IMPLICIT", types.Assignment: " AS ASSIGNMENT"}[c.Context]
}
