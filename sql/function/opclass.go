package function

import (
	"datapunk/types"
	"datapunk/types/kernel"
)

// Classes has the comparison functions of user-defined B-tree operator classes, by the OID of their input type.
type Classes map[types.OID]types.OID

// Function returns the comparison function for a type, or 0 if its built-in order applies.
func (c Classes) Function(t *types.Type) types.OID {
	t = t.BaseType()
	if c[t.OID] == 0 && t.Kind == types.Enum {
		return c[types.OIDAnyEnum]
	}
	return c[t.OID]
}

// WithClasses returns a copy of a function that compares elements and fields by operator classes. The planner does not recognize the
// copy as a comparison, so it uses no index or hash table for it. It is not immutable, because it needs the session.
func (f *Func) WithClasses(classes Classes) *Func {
	c := *f
	c.Classes, c.Volatility, c.Parallel = classes, Stable, 'u'
	c.Source, c.Equality, c.Inequality, c.Leakproof = "", false, false, false
	return &c
}

// Comparer returns the order of an argument, or of its elements or fields.
func (c *Call) Comparer(t *types.Type, collation types.OID) kernel.Compare {
	return kernel.ComparerWith(t, c.Env.OrderCollation(t, collation), c.Classes)
}
