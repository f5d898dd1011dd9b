package desc

import (
	"strconv"

	"datapunk/types"
)

// Operator is a user-defined operator (pg_operator). One without a function is a shell, created because another operator named
// it as its commutator or negator.
type Operator struct {
	OID        types.OID `json:"oid"`
	Name       string    `json:"name"`
	Schema     types.OID `json:"schema"`
	Owner      types.OID `json:"owner"`
	Left       types.OID `json:"left,omitempty"` // 0: a prefix operator
	Right      types.OID `json:"right"`
	Result     types.OID `json:"result,omitempty"`
	Func       types.OID `json:"func,omitempty"`
	Commutator types.OID `json:"commutator,omitempty"`
	Negator    types.OID `json:"negator,omitempty"`
	Restrict   types.OID `json:"restrict,omitempty"` // selectivity estimators
	Join       types.OID `json:"join,omitempty"`
	Hashes     bool      `json:"hashes,omitempty"`
	Merges     bool      `json:"merges,omitempty"`
}

// ID implements Object.
func (o *Operator) ID() ID { return ID{Class: ClassOperator, OID: o.OID} }

// Lookup identifies the operator by name and operand types.
func (o *Operator) Lookup() Lookup { return OperatorNamed(o.Schema, o.Name, o.Left, o.Right) }

// OperatorNamed returns the lookup key of an operator.
func OperatorNamed(schema types.OID, name string, left, right types.OID) Lookup {
	operands := strconv.FormatUint(uint64(left), 10) + "," + strconv.FormatUint(uint64(right), 10)
	return Lookup{Class: ClassOperator, Namespace: schema, Name: name + "(" + operands + ")"}
}

// Needs returns the schema, the types and the functions.
func (o *Operator) Needs() []Need {
	needs := []Need{{On: ID{Class: ClassSchema, OID: o.Schema}}}
	needs = appendUserDependencies(needs, ClassType, o.Left, o.Right, o.Result)
	return appendUserDependencies(needs, ClassProc, o.Func, o.Restrict, o.Join)
}

// appendUserDependencies appends a dependency on each distinct user-defined object in list.
func appendUserDependencies(needs []Need, class types.OID, list ...types.OID) []Need {
next:
	for i, oid := range list {
		if oid < FirstUser {
			continue
		}
		for _, before := range list[:i] {
			if before == oid {
				continue next
			}
		}
		needs = append(needs, Need{On: ID{Class: class, OID: oid}})
	}
	return needs
}

// Cast is a user-defined cast (pg_cast).
type Cast struct {
	OID     types.OID         `json:"oid"`
	Source  types.OID         `json:"source"`
	Target  types.OID         `json:"target"`
	Func    types.OID         `json:"func,omitempty"`
	Context types.CastContext `json:"context"`
	Method  types.CastMethod  `json:"method"`
}

// ID implements Object.
func (c *Cast) ID() ID { return ID{Class: ClassCast, OID: c.OID} }

// Lookup identifies the cast by its source and target types.
func (c *Cast) Lookup() Lookup { return CastBetween(c.Source, c.Target) }

// CastBetween returns the lookup key of a cast.
func CastBetween(source, target types.OID) Lookup {
	return Lookup{Class: ClassCast, Namespace: source, Name: strconv.FormatUint(uint64(target), 10)}
}

// Needs returns the types and the function.
func (c *Cast) Needs() []Need {
	return appendUserDependencies(appendUserDependencies(nil, ClassType, c.Source, c.Target), ClassProc, c.Func)
}
