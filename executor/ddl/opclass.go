package ddl

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// createOperatorClass creates an operator class. Without FAMILY, it uses or creates a family of the same name.
func (x operatorDDL) createOperatorClass(u *logical.CreateOperatorClass) error {
	c := u.Class
	if c.Family == 0 {
		family := desc.OpClassLookup(desc.ClassOpFamily, c.Method, c.Schema, c.Name)
		taken, err := x.claimName(family)
		if err != nil {
			return err
		}
		if taken {
			c.Family = x.Writer.Snapshot().Find(family).ID().OID
		} else if c.Family, err = x.addFamily(desc.OperatorFamily{Name: c.Name, Schema: c.Schema, Method: c.Method}); err != nil {
			return err
		}
	}
	if err := x.claimClassName(c.Lookup(), "operator class", &c.OperatorFamily); err != nil {
		return err
	}
	if err := x.useTypes([]desc.Column{{Type: c.Input}, {Type: c.Key}}); err != nil {
		return err
	}
	c.Owner = x.User
	oids := []*types.OID{&c.OID}
	for i := range c.Operators {
		oids = append(oids, &c.Operators[i].OID)
	}
	for i := range c.Functions {
		oids = append(oids, &c.Functions[i].OID)
	}
	for _, oid := range oids {
		var err error
		if *oid, err = x.Writer.NewOID(x.Context); err != nil {
			return err
		}
	}
	return x.Writer.Put(x.Context, &c)
}

func (x operatorDDL) createOperatorFamily(u *logical.CreateOperatorFamily) error {
	if err := x.claimClassName(u.Family.Lookup(), "operator family", &u.Family); err != nil {
		return err
	}
	_, err := x.addFamily(u.Family)
	return err
}

func (x operatorDDL) addFamily(f desc.OperatorFamily) (types.OID, error) {
	if access.Custom(f.Method) != nil {
		f.MethodOID = system.IndexMethod(x.Writer.Snapshot(), f.Method)
	}
	err := x.mayCreate(f.Schema)
	if err != nil {
		return 0, err
	}
	if f.OID, err = x.Writer.NewOID(x.Context); err != nil {
		return 0, err
	}
	f.Owner = x.User
	return f.OID, x.Writer.Put(x.Context, &f)
}

// claimClassName claims the name of a new class or family.
func (x operatorDDL) claimClassName(name desc.Lookup, what string, f *desc.OperatorFamily) error {
	if err := x.mayCreate(f.Schema); err != nil {
		return err
	}
	taken, err := x.claimName(name)
	if err == nil && taken {
		err = pgerr.Newf(pgerr.DuplicateObject, "%s \"%s\" for access method \"%s\" already exists", what, f.Name, f.Method)
	}
	return err
}

// changeClass replaces an operator class or family by a changed copy. A new name must be unused in its schema.
func (x operatorDDL) changeClass(id desc.ID, fn func(*desc.OperatorFamily) error) error {
	var changed desc.Object
	var f *desc.OperatorFamily
	what := "operator family"
	old := x.Writer.Snapshot().Get(id.Class, id.OID)
	switch o := old.(type) {
	case *desc.OperatorClass:
		c := *o
		changed, f, what = &c, &c.OperatorFamily, "operator class"
	case *desc.OperatorFamily:
		c := *o
		changed, f = &c, &c
	default:
		return x.unchangeableError(id)
	}
	if err := x.checkOwner(id); err != nil {
		return err
	}
	if err := fn(f); err != nil {
		return err
	}
	if changed.Lookup() != old.Lookup() {
		taken, err := x.claimName(changed.Lookup())
		if err != nil {
			return err
		}
		if taken {
			return pgerr.Newf(pgerr.DuplicateObject, "%s \"%s\" for access method \"%s\" already exists in schema \"%s\"", what, f.Name, f.Method, x.Writer.Snapshot().Schema(f.Schema).Name)
		}
	}
	return x.Writer.Put(x.Context, changed)
}

// classOf returns the words "operator class" or "operator family" for messages about o, and the fields that both kinds
// of object have.
func classOf(o desc.Object) (what string, f *desc.OperatorFamily) {
	if c, ok := o.(*desc.OperatorClass); ok {
		return "operator class", &c.OperatorFamily
	}
	return "operator family", o.(*desc.OperatorFamily)
}

// operatorClasses returns all user-defined operator classes and families.
func operatorClasses(c catalog.Snapshot) []desc.Object {
	var list []desc.Object
	for _, class := range []types.OID{desc.ClassOpFamily, desc.ClassOpClass} {
		for o := range c.All(class) {
			list = append(list, o)
		}
	}
	return list
}

// alterOperatorFamily runs ALTER OPERATOR FAMILY ... ADD or DROP, for the family's operators and functions that belong
// to none of its classes.
func (x operatorDDL) alterOperatorFamily(u *logical.AlterOperatorFamily) error {
	return x.changeClass(u.Object, func(f *desc.OperatorFamily) error {
		for _, kind := range []struct {
			what    string
			have    *[]desc.FamilyMember
			members []desc.FamilyMember
			among   func(*desc.OperatorClass) []desc.FamilyMember
		}{
			{"operator", &f.Operators, u.Operators, func(c *desc.OperatorClass) []desc.FamilyMember { return c.Operators }},
			{"function", &f.Functions, u.Functions, func(c *desc.OperatorClass) []desc.FamilyMember { return c.Functions }},
		} {
			*kind.have = slices.Clone(*kind.have)
			for _, m := range kind.members {
				same := func(o desc.FamilyMember) bool { return o.Number == m.Number && o.Left == m.Left && o.Right == m.Right }
				at, there := slices.IndexFunc(*kind.have, same), false
				for o := range x.Writer.Snapshot().All(desc.ClassOpClass) {
					c := o.(*desc.OperatorClass)
					there = there || c.Family == f.OID && slices.ContainsFunc(kind.among(c), same)
				}
				text := func(state string) string {
					return kind.what + " %d(%s,%s) " + state + " in operator family \"%s\""
				}
				switch {
				case u.Drop && at >= 0:
					*kind.have = slices.Delete(*kind.have, at, at+1)
				case u.Drop:
					return pgerr.Newf(pgerr.UndefinedObject, text("does not exist"), m.Number, x.typeNamed(m.Left), x.typeNamed(m.Right), f.Name)
				case at >= 0 || there:
					return pgerr.Newf(pgerr.DuplicateObject, text("already exists"), m.Number, x.typeNamed(m.Left), x.typeNamed(m.Right), f.Name)
				default:
					var err error
					if m.OID, err = x.Writer.NewOID(x.Context); err != nil {
						return err
					}
					*kind.have = append(*kind.have, m)
				}
			}
		}
		return nil
	})
}
