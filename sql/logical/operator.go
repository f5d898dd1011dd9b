package logical

import (
	"datapunk/catalog/desc"
	"datapunk/types"
)

type (
	// CreateOperator creates an operator. A commutator or negator that does not exist yet has no OID, and is created as a
	// shell.
	CreateOperator struct {
		Operator            desc.Operator
		Commutator, Negator *desc.Operator
	}

	// AlterOperator changes the attributes of an operator. A nil field leaves its attribute unchanged.
	AlterOperator struct {
		Object              desc.ID
		Restrict, Join      *types.OID
		Commutator, Negator *desc.Operator
		Hashes, Merges      bool // true sets them
	}

	// CreateCast creates a cast; Source and Target are the names of its types.
	CreateCast struct {
		Cast           desc.Cast
		Source, Target string
	}
)

// Tag implements Utility.
func (*CreateOperator) Tag() string { return "CREATE OPERATOR" }

// Tag implements Utility.
func (*AlterOperator) Tag() string { return "ALTER OPERATOR" }

// Tag implements Utility.
func (*CreateCast) Tag() string { return "CREATE CAST" }
