package logical

import "datapunk/catalog/desc"

type (
	// CreateOperatorClass creates an operator class, and its family if that does not exist.
	CreateOperatorClass struct{ Class desc.OperatorClass }

	// CreateOperatorFamily creates an operator family without members.
	CreateOperatorFamily struct{ Family desc.OperatorFamily }

	// AlterOperatorFamily adds members, or removes those of the same numbers and types.
	AlterOperatorFamily struct {
		Object               desc.ID
		Drop                 bool
		Operators, Functions []desc.FamilyMember
	}
)

// Tag implements Utility.
func (*CreateOperatorClass) Tag() string { return "CREATE OPERATOR CLASS" }

// Tag implements Utility.
func (*CreateOperatorFamily) Tag() string { return "CREATE OPERATOR FAMILY" }

// Tag implements Utility.
func (*AlterOperatorFamily) Tag() string { return "ALTER OPERATOR FAMILY" }
