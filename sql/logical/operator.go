package logical

import (
	"datapunk/catalog/desc"
	"datapunk/types"
)

type (
	// CreateOperator makes an operator. Its commutator and negator may not be there yet: they
	// have no OID then, and get a shell.
	CreateOperator struct {
		Operator            desc.Operator
		Commutator, Negator *desc.Operator
	}

	// AlterOperator changes the attributes of an operator; nil stays.
	AlterOperator struct {
		Object              desc.ID
		Restrict, Join      *types.OID
		Commutator, Negator *desc.Operator
		Hashes, Merges      bool // true sets them
	}

	// CreateCast makes a cast; Source and Target are the names of its types.
	CreateCast struct {
		Cast           desc.Cast
		Source, Target string
	}
)

// Tag is the command tag.
func (*CreateOperator) Tag() string { return "CREATE OPERATOR" }

// Tag is the command tag.
func (*AlterOperator) Tag() string { return "ALTER OPERATOR" }

// Tag is the command tag.
func (*CreateCast) Tag() string { return "CREATE CAST" }
