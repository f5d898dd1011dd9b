package ddl

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

func (b *Binder) createEnum(n *pg.CreateEnumStmt) (logical.Utility, error) {
	c := &logical.CreateType{}
	parts := bind.Names(n.TypeName)
	var err error
	if c.Type.Schema, c.Temp, err = b.typeSchema(rangeVar(parts)); err != nil {
		return nil, err
	}
	c.Type.Name = parts[len(parts)-1]
	for _, v := range n.Vals {
		c.Type.Labels = append(c.Type.Labels, types.Label{Name: v.GetString_().GetSval()})
	}
	return c, nil
}

// typeSchema returns the schema for a new type. The temporary schema may not exist yet.
func (b *Binder) typeSchema(r *pg.RangeVar) (schema types.OID, temp bool, err error) {
	temp = b.inTemp(r)
	schema, err = b.creationSchema(r, temp)
	return schema, temp, err
}

func (b *Binder) alterEnum(n *pg.AlterEnumStmt) (logical.Utility, error) {
	t, err := b.userType(bind.Names(n.TypeName))
	if err != nil {
		return nil, err
	}
	if t.Kind != types.Enum {
		return nil, pgerr.Newf(pgerr.WrongObjectType, "%s is not an enum", b.FormatType(t))
	}
	return &logical.AlterEnum{Type: t.OID, Old: n.OldVal, New: n.NewVal, Neighbor: n.NewValNeighbor, After: n.NewValIsAfter, IfNotExists: n.SkipIfNewValExists}, nil
}

// userType finds a type that a statement names.
func (b *Binder) userType(parts []string) (*types.Type, error) { return b.LookupType(parts, -1) }

// typeObject resolves the type that ALTER TYPE or ALTER DOMAIN changes as a whole to its catalog object, which is a relation
// for a composite type.
func (b *Binder) typeObject(parts []string, domain bool) (desc.ID, error) {
	t, err := b.userType(parts)
	if err != nil {
		return desc.ID{}, err
	}
	return b.objectOf(t, domain)
}

func (b *Binder) objectOf(t *types.Type, domain bool) (desc.ID, error) {
	if domain && t.Kind != types.Domain {
		return desc.ID{}, pgerr.Newf(pgerr.WrongObjectType, "%s is not a domain", b.FormatType(t))
	}
	if t.Kind == types.Composite && t.Rel != 0 {
		if r := b.Catalog.Relation(t.Rel); r.Kind != desc.CompositeRel {
			return desc.ID{}, pgerr.Newf(pgerr.WrongObjectType, "%s is a table's row type", b.FormatType(t)).WithHint("Use ALTER TABLE instead.")
		}
		return desc.ID{Class: desc.ClassRelation, OID: t.Rel}, nil
	}
	if t.IsArray() && t.OID >= desc.FirstUser {
		return desc.ID{}, pgerr.Newf(pgerr.WrongObjectType, "cannot alter array type %s", b.FormatType(t)).
			WithHint("You can alter type %s, which will alter the array type as well.", b.FormatType(t.Elem))
	}
	return desc.ID{Class: desc.ClassType, OID: t.OID}, nil
}

// dropTypes binds DROP TYPE and DROP DOMAIN.
func (b *Binder) dropTypes(d *logical.Drop, n *pg.DropStmt) (logical.Utility, error) {
	domain := n.RemoveType == pg.ObjectType_OBJECT_DOMAIN
	if d.What = "TYPE"; domain {
		d.What = "DOMAIN"
	}
	for _, o := range n.Objects {
		parts := bind.Names(o.GetTypeName().GetNames())
		if len(parts) > 1 && n.MissingOk && b.FindSchema(parts[len(parts)-2]) == 0 {
			d.Missing = append(d.Missing, "schema \""+parts[len(parts)-2]+"\"")
			continue
		}
		t, _, err := b.TypeOrShell(o.GetTypeName())
		if err != nil {
			if n.MissingOk && pgerr.Of(err).Code == pgerr.UndefinedObject {
				d.Missing = append(d.Missing, "type \""+strings.Join(parts, ".")+"\"")
				continue
			}
			pgerr.Of(err).Position = 0
			return nil, err
		}
		requires := func(what string) error {
			return pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot drop type %s because %s requires it", b.FormatType(t), what).
				WithHint("You can drop %s instead.", what)
		}
		switch r := b.Catalog.Relation(t.Rel); {
		case domain && t.Kind != types.Domain:
			return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a domain", strings.Join(parts, "."))
		case t.OID < desc.FirstUser:
			return nil, b.pinned("type", b.FormatType(t), "type "+b.FormatType(t))
		case t.IsArray():
			return nil, requires("type " + b.FormatType(t.Elem))
		case r != nil && r.Kind != desc.CompositeRel:
			word := "table"
			if r.Kind == desc.ViewKind {
				word = "view"
			}
			return nil, requires(word + " " + b.FormatType(t))
		case r != nil:
			d.Objects = append(d.Objects, r.ID())
		default:
			d.Objects = append(d.Objects, desc.ID{Class: desc.ClassType, OID: t.OID})
		}
	}
	return d, nil
}
