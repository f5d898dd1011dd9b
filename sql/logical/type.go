package logical

import (
	"datapunk/catalog/desc"
	"datapunk/types"
)

type (
	// CreateType makes an enum, whose labels have names alone, or a domain.
	CreateType struct {
		Type desc.Type
		Temp bool
	}

	// CreateComposite makes a composite type.
	CreateComposite struct {
		Schema  types.OID
		Name    string
		Temp    bool
		Columns []desc.Column
	}

	// CreateRange makes a range type and its multirange type; that has a name of its own, or "".
	CreateRange struct {
		Type             desc.Type
		Temp             bool
		Multirange       string
		MultirangeSchema types.OID
		MultirangeTemp   bool
	}

	// AlterEnum adds a label (New), or gives one (Old) another name.
	AlterEnum struct {
		Type        types.OID
		Old, New    string
		Neighbor    string // "": at the end
		After       bool   // of the neighbor
		IfNotExists bool
	}

	// AlterBaseType sets attributes of a base type; nil leaves one as it is.
	AlterBaseType struct {
		Type                     types.OID
		Storage                  *byte
		Receive, Send, Subscript *types.OID // 0: none
	}
)

// Tag is the command tag.
func (c *CreateType) Tag() string {
	if c.Type.Domain != nil {
		return "CREATE DOMAIN"
	}
	return "CREATE TYPE"
}

// Tag is the command tag.
func (*CreateComposite) Tag() string { return "CREATE TYPE" }

// Tag is the command tag.
func (*AlterEnum) Tag() string { return "ALTER TYPE" }

// Tag is the command tag.
func (*AlterBaseType) Tag() string { return "ALTER TYPE" }

// Tag is the command tag.
func (*CreateRange) Tag() string { return "CREATE TYPE" }
