package desc

import (
	"cmp"
	"slices"

	"datapunk/types"
)

// NotNullDef is what is recorded of a column's NOT NULL constraint besides its name. It is zero for a constraint that was created
// before compat.TableNotNullConstraints, whose attributes are derived from the inheritance hierarchy instead.
type NotNullDef struct {
	OID types.OID `json:"oid,omitempty"`
	// NotValid says that older rows may have nulls. Column.NotNull is then false, so that only writers heed the constraint.
	NotValid  bool `json:"notvalid,omitempty"`
	NoInherit bool `json:"noinherit,omitempty"`
	Foreign   bool `json:"foreign,omitempty"` // only inherited, provided that a parent still has it
}

// RejectsNull reports whether a column has a NOT NULL constraint, valid or not.
func (c *Column) RejectsNull() bool { return (c.NotNull || c.NotNullDef.NotValid) && !c.Dropped }

// BequeathsNotNull reports whether new child tables inherit a NOT NULL constraint on a column.
func (c *Column) BequeathsNotNull() bool { return c.RejectsNull() && !c.NotNullDef.NoInherit }

// NotNull is the NOT NULL constraint of a column. Its OID is 0 unless it is recorded.
type NotNull struct {
	NotNullDef
	Name      string
	Column    int16
	Inherited int16 // number of parents from which it is inherited
}

// NotNulls lists the NOT NULL constraints of a table by column.
func (r *Relation) NotNulls(relation func(types.OID) *Relation) (list []NotNull) {
	if !r.IsTable() {
		return nil
	}
	inherited := map[string][]string{} // by column, the names of the parents' constraints
	for _, oid := range r.Parents {
		if parent := relation(oid); parent != nil {
			for _, k := range parent.NotNulls(relation) {
				if column := parent.Columns[k.Column-1].Name; !k.NoInherit {
					inherited[column] = append(inherited[column], k.Name)
				}
			}
		}
	}
	names := slices.Collect(r.ConstraintNames())
	taken := func(name string) bool { return slices.Contains(names, name) }
	for i := range r.Columns {
		c := &r.Columns[i]
		if !c.RejectsNull() {
			continue
		}
		from := inherited[c.Name]
		k := NotNull{c.NotNullDef, c.NotNullName, int16(i + 1), int16(len(from))}
		if k.OID == 0 {
			if k.Foreign = c.Foreign && k.Name == "" && from != nil; k.Foreign {
				k.Name = from[0]
			}
			if k.Name == "" || taken(k.Name) {
				k.Name = ChooseName(r.Name, c.Name, "not_null", taken)
			}
			names = append(names, k.Name)
		}
		k.Foreign = k.Foreign && from != nil
		k.NoInherit = cmp.Or(k.NoInherit, r.hasNullableChild(c.Name, relation))
		list = append(list, k)
	}
	return list
}

// hasNullableChild reports whether an inheritance child allows nulls in a column, as it may at the earlier compatibility levels.
func (r *Relation) hasNullableChild(column string, relation func(types.OID) *Relation) bool {
	return r.Partition == nil && slices.ContainsFunc(r.Children, func(oid types.OID) bool {
		child := relation(oid)
		if child == nil {
			return false
		}
		_, c := child.Column(column)
		return c != nil && !c.RejectsNull()
	})
}
