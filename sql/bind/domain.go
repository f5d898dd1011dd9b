package bind

import (
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/sql/deparse"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/format"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// DomainValue is the column that VALUE is in a domain's stored checks.
func DomainValue(base *types.Type, mod int32, collation types.OID) []logical.Col {
	const first = expr.ColumnID(1 << 20)
	return []logical.Col{{ID: first, Name: deparse.DomainValue, Type: base, Mod: mod, Collation: collation, Number: 1}}
}

// placeless takes the place off an error: those of domains have none.
func placeless(u logical.Utility, err error) (logical.Utility, error) {
	if err != nil {
		pgerr.Of(err).Position = 0
		return nil, err
	}
	return u, nil
}

func (b *Binder) createDomain(n *pg.CreateDomainStmt) (logical.Utility, error) {
	c, def := &logical.CreateType{}, &desc.DomainDef{}
	parts := names(n.Domainname)
	var err error
	if c.Type.Schema, c.Temp, err = b.typeSchema(rangeOf(parts)); err != nil {
		return nil, err
	}
	c.Type.Name, c.Type.Domain = parts[len(parts)-1], def
	base, mod, err := b.TypeName(n.TypeName)
	if err != nil {
		return nil, err
	}
	if base.Kind == types.Pseudo {
		return nil, pgerr.Newf(pgerr.DatatypeMismatch, "\"%s\" is not a valid base type for a domain", b.typeName(base))
	}
	def.Base, def.Mod, def.Dims, def.Collation = base.OID, mod, int16(len(n.TypeName.ArrayBounds)), base.Collation
	if n.CollClause != nil {
		if def.Collation, err = b.Collation(names(n.CollClause.Collname), n.CollClause.Location); err != nil {
			return nil, err
		}
		if !base.Collatable() {
			return nil, pgerr.Newf(pgerr.DatatypeMismatch, "collations are not supported by type %s", b.typeName(base))
		}
	}
	if d := system.Domain(b.Catalog, base.OID); d != nil { // as it is now
		def.Default, def.DefaultText = d.Default, d.DefaultText
	}
	value, null, notNull := false, false, false
	for _, node := range n.Constraints {
		k := node.GetConstraint()
		switch k.Contype {
		case pg.ConstrType_CONSTR_DEFAULT:
			if value {
				return nil, pgerr.New(pgerr.SyntaxError, "multiple default expressions")
			}
			value = true
			if def.Default, def.DefaultText, err = b.domainDefault(c.Type.Name, def, k.RawExpr); err != nil {
				return nil, err
			}
		case pg.ConstrType_CONSTR_NOTNULL, pg.ConstrType_CONSTR_NULL:
			null, notNull = null || k.Contype == pg.ConstrType_CONSTR_NULL, notNull || k.Contype == pg.ConstrType_CONSTR_NOTNULL
			if null && notNull {
				return nil, pgerr.New(pgerr.SyntaxError, "conflicting NULL/NOT NULL constraints")
			}
			def.NotNull = notNull
		default:
			check, err := b.domainCheck(def, k)
			if err != nil {
				return nil, err
			}
			def.Checks = append(def.Checks, *check)
		}
	}
	return c, nil
}

// domainDefault binds a domain's DEFAULT to stored form, and prints it.
func (b *Binder) domainDefault(name string, def *desc.DomainDef, node *pg.Node) (stored, text string, err error) {
	if c := node.GetAConst(); c != nil && c.Isnull {
		return "", "", nil
	}
	if stored, err = b.defaultExpr(&desc.Column{Name: name, Type: def.Base, Mod: def.Mod}, node); err != nil {
		return "", "", err
	}
	e, err := b.Stored(stored, nil)
	if err == nil {
		text, err = deparse.Show([]expr.Expr{e}, func(expr.ColumnID) string { return "" }, hereNames{plainNames{b}}, 0)
	}
	return stored, text, err
}

// hereNames names types as the search path finds them.
type hereNames struct{ plainNames }

func (n hereNames) Type(t *types.Type, mod int32) string { return n.b.typeNameMod(t, mod) }

func (n hereNames) Function(f *function.Func) string {
	if slices.Contains(n.b.functionsNamed(f.Name), f) {
		return format.QuoteIdent(f.Name)
	}
	return n.plainNames.Function(f)
}

// impossible are the constraints that domains do not have.
var impossible = map[pg.ConstrType]string{pg.ConstrType_CONSTR_UNIQUE: "unique", pg.ConstrType_CONSTR_PRIMARY: "primary key",
	pg.ConstrType_CONSTR_EXCLUSION: "exclusion", pg.ConstrType_CONSTR_FOREIGN: "foreign key"}

// domainCheck binds CHECK (… VALUE …).
func (b *Binder) domainCheck(def *desc.DomainDef, k *pg.Constraint) (*desc.Check, error) {
	switch word := impossible[k.Contype]; {
	case word != "":
		return nil, pgerr.Newf(pgerr.SyntaxError, "%s constraints not possible for domains", word)
	case k.Contype != pg.ConstrType_CONSTR_CHECK:
		return nil, pgerr.New(pgerr.FeatureNotSupported, "specifying constraint deferrability not supported for domains")
	case k.IsNoInherit:
		return nil, pgerr.New(pgerr.InvalidObjectDefinition, "check constraints for domains cannot be marked NO INHERIT")
	}
	s := b.columnScope(0, "", []desc.Column{{Name: "value", Type: def.Base, Mod: def.Mod, Collation: def.Collation}})
	s.items[0].cols = s.items[0].cols[:1] // and no tableoid
	c, err := b.constraint(s, k, nil)
	if err != nil {
		return nil, err
	}
	return &desc.Check{Name: c.Name, Expr: c.Expr, NotValid: c.NotValid}, nil
}

// domain finds a domain and how it is made.
func (b *Binder) domain(parts []string) (*desc.Type, error) {
	t, err := b.userType(parts)
	if err != nil {
		return nil, err
	}
	d, _ := b.Catalog.Get(desc.ClassType, t.OID).(*desc.Type)
	if d == nil || d.Domain == nil {
		return nil, pgerr.Newf(pgerr.WrongObjectType, "%s is not a domain", b.typeName(t))
	}
	return d, nil
}

func (b *Binder) alterDomain(n *pg.AlterDomainStmt) (logical.Utility, error) {
	d, err := b.domain(names(n.TypeName))
	if err != nil {
		return nil, err
	}
	if err := (privilege.Object{Word: "type", Name: b.typeName(b.Catalog.Type(d.OID)), Owner: d.Owner}).Owned(b.Catalog, b.User); err != nil {
		return nil, err
	}
	a := &logical.AlterDomain{Domain: d.OID, Name: n.Name, IfExists: n.MissingOk}
	switch n.Subtype {
	case "T":
		a.Action = logical.DomainDefault
		if n.Def != nil {
			a.Default, a.DefaultText, err = b.domainDefault(d.Name, d.Domain, n.Def)
		}
	case "N", "O":
		a.Action, a.NotNull = logical.DomainNotNull, n.Subtype == "O"
	case "C":
		a.Action = logical.AddDomainCheck
		a.Check, err = b.domainCheck(d.Domain, n.Def.GetConstraint())
	case "X":
		a.Action = logical.DropDomainCheck
	case "V":
		a.Action = logical.ValidateDomainCheck
	}
	return a, err
}

// domainConstraint finds a constraint of a domain by name.
func (b *Binder) domainConstraint(d *desc.Type, name string) (*desc.Check, error) {
	for i := range d.Domain.Checks {
		if c := &d.Domain.Checks[i]; c.Name == name {
			return c, nil
		}
	}
	return nil, pgerr.Newf(pgerr.UndefinedObject, "constraint \"%s\" for domain %s does not exist", name, b.typeName(b.Catalog.Type(d.OID)))
}

// Default is the value that a column gets where none is given.
func (b *Binder) Default(r *desc.Relation, number int16) (expr.Expr, error) {
	return b.defaultOf(r, number)
}

// domainsDefault is the default of a column of a domain that has none of its own.
func (b *Binder) domainsDefault(t *types.Type) (expr.Expr, error) {
	if def := system.Domain(b.Catalog, t.OID); def != nil && def.Default != "" {
		e, err := b.Stored(def.Default, nil)
		if err != nil {
			return nil, err
		}
		return b.coerce(e, t, -1, types.Assignment, -1)
	}
	return b.convert(expr.NullConst(types.Unknown), t, -1, types.Assignment, -1)
}
