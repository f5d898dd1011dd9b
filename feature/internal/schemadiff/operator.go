package schemadiff

import (
	"fmt"

	"datapunk/catalog/desc"
	"datapunk/internal/textutil"
)

func (m *model) operator(d *desc.Operator) {
	if d.Func == 0 { // a shell, which its commutator or negator creates
		return
	}
	name, left := m.nameOf(desc.ClassOperator, d.OID), "NONE"
	if d.Left != 0 {
		left = m.typeName(d.Left, -1)
	}
	o := m.addNamed(d, "OPERATOR", name+"("+left+", "+m.typeName(d.Right, -1)+")", operatorRank, d.Owner)
	o.create = "CREATE OPERATOR " + name + " (" + list(m.callback("FUNCTION", d.Func), textutil.When(d.Left != 0, "LEFTARG = "+left),
		"RIGHTARG = "+m.typeName(d.Right, -1), m.reference("COMMUTATOR", desc.ClassOperator, d.Commutator),
		m.reference("NEGATOR", desc.ClassOperator, d.Negator), m.callback("RESTRICT", d.Restrict), m.callback("JOIN", d.Join),
		textutil.When(d.Hashes, "HASHES"), textutil.When(d.Merges, "MERGES")) + ")"
}

// members returns the items of an operator family or class as CREATE and as DROP spell them.
func (m *model) members(f *desc.OperatorFamily) (added, dropped []string) {
	operands := func(x desc.FamilyMember) string {
		return "(" + m.typeName(x.Left, -1) + ", " + m.typeName(x.Right, -1) + ")"
	}
	for _, x := range f.Operators {
		item := fmt.Sprintf("OPERATOR %d %s%s", x.Number, m.nameOf(desc.ClassOperator, x.Object), operands(x))
		if x.Order != 0 {
			item += " FOR ORDER BY " + m.nameOf(desc.ClassOpFamily, x.Order)
		}
		added, dropped = append(added, item), append(dropped, fmt.Sprintf("OPERATOR %d %s", x.Number, operands(x)))
	}
	for _, x := range f.Functions {
		item := fmt.Sprintf("FUNCTION %d %s", x.Number, operands(x))
		added, dropped = append(added, item+" "+m.signature(x.Object)), append(dropped, item)
	}
	return added, dropped
}

func (m *model) operatorFamily(f *desc.OperatorFamily) {
	o := m.addPlaced(f, "OPERATOR FAMILY", desc.Placed{Name: f.Name, Schema: f.Schema, Owner: f.Owner}, " USING "+m.ident(f.Method), operatorRank)
	o.create = "CREATE " + o.target
	added, dropped := m.members(f)
	for i, item := range added {
		o.set(item, "ALTER "+o.target+" ADD "+item, "ALTER "+o.target+" DROP "+dropped[i])
	}
}

func (m *model) operatorClass(c *desc.OperatorClass) {
	using := " USING " + m.ident(c.Method)
	o := m.addPlaced(c, "OPERATOR CLASS", desc.Placed{Name: c.Name, Schema: c.Schema, Owner: c.Owner}, using, operatorRank)
	items, _ := m.members(&c.OperatorFamily)
	if c.Key != 0 {
		items = append(items, "STORAGE "+m.typeName(c.Key, -1))
	} else if items == nil {
		items = append(items, "STORAGE "+m.typeName(c.Input, -1))
	}
	o.create = "CREATE OPERATOR CLASS " + m.qualified(c.Schema, c.Name) + textutil.When(c.Default, " DEFAULT") + " FOR TYPE " + m.typeName(c.Input, -1) +
		using + " FAMILY " + m.nameOf(desc.ClassOpFamily, c.Family) + " AS " + list(items...)
}

func (m *model) accessMethod(a *desc.AccessMethod) {
	o := m.addNamed(a, "ACCESS METHOD", m.ident(a.Name), operatorRank, 0)
	o.create = "CREATE " + o.target + " TYPE " + textutil.When(a.Index, "INDEX") + textutil.When(!a.Index, "TABLE") + " HANDLER " + m.nameOf(desc.ClassProc, a.Handler)
}
