package logical

import (
	"datapunk/catalog/desc"
	"datapunk/types"
)

type (
	// CreateType creates a type that desc.Type describes, such as an enum or a domain. An enum's labels have only their names
	// set.
	CreateType struct {
		Type desc.Type
		Temp bool
	}

	// CreateComposite creates a composite type.
	CreateComposite struct {
		Schema  types.OID
		Name    string
		Temp    bool
		Columns []desc.Column
	}

	// CreateRange creates a range type and its multirange type. Multirange is the latter's name, or "" to generate one.
	CreateRange struct {
		Type             desc.Type
		Temp             bool
		Multirange       string
		MultirangeSchema types.OID
		MultirangeTemp   bool
	}

	// AlterEnum adds the label New, or renames Old to New.
	AlterEnum struct {
		Type        types.OID
		Old, New    string
		Neighbor    string // "" appends the label
		After       bool   // AFTER rather than BEFORE Neighbor
		IfNotExists bool
	}

	// AlterBaseType sets attributes of a base type; nil leaves one as it is.
	AlterBaseType struct {
		Type                     types.OID
		Storage                  *byte
		Receive, Send, Subscript *types.OID // 0: none
	}
)

// Tag implements Utility.
func (c *CreateType) Tag() string {
	if c.Type.Domain != nil {
		return "CREATE DOMAIN"
	}
	return "CREATE TYPE"
}

// Tag implements Utility.
func (*CreateComposite) Tag() string { return "CREATE TYPE" }

// Tag implements Utility.
func (*AlterEnum) Tag() string { return "ALTER TYPE" }

// Tag implements Utility.
func (*AlterBaseType) Tag() string { return "ALTER TYPE" }

// Tag implements Utility.
func (*CreateRange) Tag() string { return "CREATE TYPE" }
