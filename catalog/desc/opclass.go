package desc

import (
	"datapunk/internal/sliceutil"
	"datapunk/types"
)

// OperatorFamily is a user-defined operator family (pg_opfamily), with its loose members: those that belong to none of its
// classes.
type OperatorFamily struct {
	OID       types.OID      `json:"oid"`
	Name      string         `json:"name"`
	Schema    types.OID      `json:"schema"`
	Owner     types.OID      `json:"owner"`
	Method    string         `json:"method"`
	MethodOID types.OID      `json:"methodoid,omitempty"` // set if an extension provides the method (index/custom)
	Operators []FamilyMember `json:"operators,omitempty"`
	Functions []FamilyMember `json:"functions,omitempty"`
}

// OperatorClass is a user-defined operator class (pg_opclass), with the members that it adds to its family.
type OperatorClass struct {
	OperatorFamily
	Family  types.OID `json:"family"`
	Input   types.OID `json:"input"`
	Key     types.OID `json:"key,omitempty"` // the type stored in the index, if it differs from Input
	Default bool      `json:"default,omitempty"`
}

// FamilyMember is an operator or function of an access method (pg_amop, pg_amproc).
type FamilyMember struct {
	OID         types.OID `json:"oid"`
	Number      int16     `json:"number"` // strategy or support function number
	Object      types.OID `json:"object"`
	Left, Right types.OID
	Order       types.OID `json:"order,omitempty"` // FOR ORDER BY: the btree family of the result
}

// ID implements Object.
func (f *OperatorFamily) ID() ID { return ID{Class: ClassOpFamily, OID: f.OID} }

// ID implements Object.
func (c *OperatorClass) ID() ID { return ID{Class: ClassOpClass, OID: c.OID} }

// Lookup identifies the family by schema, access method and name.
func (f *OperatorFamily) Lookup() Lookup {
	return OpClassLookup(ClassOpFamily, f.Method, f.Schema, f.Name)
}

// Lookup identifies the class by schema, access method and name.
func (c *OperatorClass) Lookup() Lookup {
	return OpClassLookup(ClassOpClass, c.Method, c.Schema, c.Name)
}

// OpClassLookup returns the lookup key of an operator class or family.
func OpClassLookup(class types.OID, method string, schema types.OID, name string) Lookup {
	return Lookup{Class: class, Namespace: schema, Name: method + " " + name}
}

// Needs returns the schema, an extension's access method, and the operators and functions of the members.
func (f *OperatorFamily) Needs() []Need {
	needs := []Need{{On: ID{Class: ClassSchema, OID: f.Schema}}}
	if f.MethodOID != 0 {
		needs = append(needs, Need{On: ID{Class: ClassAccessMethod, OID: f.MethodOID}, Kind: Automatic})
	}
	for _, list := range []struct {
		class   types.OID
		members []FamilyMember
	}{{ClassOperator, f.Operators}, {ClassProc, f.Functions}} {
		objects := sliceutil.Map(list.members, func(m FamilyMember) types.OID { return m.Object })
		needs = appendUserDependencies(needs, list.class, objects...)
	}
	return needs
}

// Needs adds the family and the types to the dependencies of the embedded OperatorFamily.
func (c *OperatorClass) Needs() []Need {
	needs := appendUserDependencies(c.OperatorFamily.Needs(), ClassType, c.Input, c.Key)
	if c.Family >= FirstUser {
		needs = append(needs, Need{On: ID{Class: ClassOpFamily, OID: c.Family}, Kind: Automatic})
	}
	return needs
}

// FunctionFor returns the family's loose support function with the given number for type t, or 0.
func (f *OperatorFamily) FunctionFor(number int16, t types.OID) types.OID {
	return sliceutil.First(f.Functions, func(m FamilyMember) bool { return m.Number == number && m.Left == t && m.Right == t }).Object
}

// Function returns the class's support function with the given number, or 0.
func (c *OperatorClass) Function(number int16) types.OID {
	return sliceutil.First(c.Functions, func(m FamilyMember) bool { return m.Number == number }).Object
}
