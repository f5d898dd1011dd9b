package ddl

import (
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// withoutPosition removes the position from an error.
func withoutPosition(u logical.Utility, err error) (logical.Utility, error) {
	if err != nil {
		pgerr.Of(err).Position = 0
		return nil, err
	}
	return u, nil
}

func (b *Binder) createDomain(n *pg.CreateDomainStmt) (logical.Utility, error) {
	c, def := &logical.CreateType{}, &desc.DomainDef{}
	parts := bind.Names(n.Domainname)
	var err error
	if c.Type.Schema, c.Temp, err = b.typeSchema(rangeVar(parts)); err != nil {
		return nil, err
	}
	c.Type.Name, c.Type.Domain = parts[len(parts)-1], def
	base, mod, err := b.TypeName(n.TypeName)
	if err != nil {
		return nil, err
	}
	if base.Kind == types.Pseudo {
		return nil, pgerr.Newf(pgerr.DatatypeMismatch, "\"%s\" is not a valid base type for a domain", b.FormatType(base))
	}
	def.Base, def.Mod, def.Dims, def.Collation = base.OID, mod, int16(len(n.TypeName.ArrayBounds)), b.OwnCollation(base.Collation)
	if n.CollClause != nil {
		if def.Collation, err = b.Collation(bind.Names(n.CollClause.Collname), n.CollClause.Location); err != nil {
			return nil, err
		}
		if !base.Collatable() {
			return nil, pgerr.Newf(pgerr.DatatypeMismatch, "collations are not supported by type %s", b.FormatType(base))
		}
	}
	if d := system.Domain(b.Catalog, base.OID); d != nil { // copy its current definition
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
			if def.Default, def.DefaultText, err = b.StoreDomainDefault(c.Type.Name, def, k.RawExpr); err != nil {
				return nil, err
			}
		case pg.ConstrType_CONSTR_NOTNULL, pg.ConstrType_CONSTR_NULL:
			null, notNull = null || k.Contype == pg.ConstrType_CONSTR_NULL, notNull || k.Contype == pg.ConstrType_CONSTR_NOTNULL
			if null && notNull {
				return nil, pgerr.New(pgerr.SyntaxError, "conflicting NULL/NOT NULL constraints")
			}
			if def.NotNull = notNull; notNull {
				def.NotNullName = k.Conname
			}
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

// nonDomainConstraints has the kinds of constraint that domains do not support.
var nonDomainConstraints = map[pg.ConstrType]string{pg.ConstrType_CONSTR_UNIQUE: "unique", pg.ConstrType_CONSTR_PRIMARY: "primary key",
	pg.ConstrType_CONSTR_EXCLUSION: "exclusion", pg.ConstrType_CONSTR_FOREIGN: "foreign key"}

// domainCheck binds CHECK (… VALUE …).
func (b *Binder) domainCheck(def *desc.DomainDef, k *pg.Constraint) (*desc.Check, error) {
	switch word := nonDomainConstraints[k.Contype]; {
	case word != "":
		return nil, pgerr.Newf(pgerr.SyntaxError, "%s constraints not possible for domains", word)
	case k.Contype != pg.ConstrType_CONSTR_CHECK:
		return nil, pgerr.New(pgerr.FeatureNotSupported, "specifying constraint deferrability not supported for domains")
	case k.IsNoInherit:
		return nil, pgerr.New(pgerr.InvalidObjectDefinition, "check constraints for domains cannot be marked NO INHERIT")
	}
	s := b.DomainScope(def)
	c, err := b.constraint(s, k, nil)
	if err != nil {
		return nil, err
	}
	return &desc.Check{Name: c.Name, Expr: c.Expr, NotValid: c.NotValid}, nil
}

// domain resolves a domain and returns its definition.
func (b *Binder) domain(parts []string) (*desc.Type, error) {
	t, err := b.userType(parts)
	if err != nil {
		return nil, err
	}
	d, _ := b.Catalog.Get(desc.ClassType, t.OID).(*desc.Type)
	if d == nil || d.Domain == nil {
		return nil, pgerr.Newf(pgerr.WrongObjectType, "%s is not a domain", b.FormatType(t))
	}
	return d, nil
}

func (b *Binder) alterDomain(n *pg.AlterDomainStmt) (logical.Utility, error) {
	d, err := b.domain(bind.Names(n.TypeName))
	if err != nil {
		return nil, err
	}
	if err := (privilege.Object{Word: "type", Name: b.FormatType(b.Catalog.Type(d.OID)), Owner: d.Owner}).Owned(b.Catalog, b.User); err != nil {
		return nil, err
	}
	a := &logical.AlterDomain{Domain: d.OID, Name: n.Name, IfExists: n.MissingOk}
	switch n.Subtype {
	case "T":
		a.Action = logical.DomainDefault
		if n.Def != nil {
			a.Default, a.DefaultText, err = b.StoreDomainDefault(d.Name, d.Domain, n.Def)
		}
	case "N", "O":
		a.Action, a.NotNull = logical.DomainNotNull, n.Subtype == "O"
	case "C":
		if k := n.Def.GetConstraint(); k.Contype == pg.ConstrType_CONSTR_NOTNULL {
			a.Action, a.NotNull, a.Name = logical.DomainNotNull, true, k.Conname
			break
		}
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
	if t, ok := b.Catalog.Get(desc.ClassType, d.OID).(*desc.Type); ok && t.NotNullConstraint() == name {
		return &desc.Check{OID: t.OID, Name: name}, nil
	}
	return nil, pgerr.Newf(pgerr.UndefinedObject, "constraint \"%s\" for domain %s does not exist", name, b.FormatType(b.Catalog.Type(d.OID)))
}
