package plancache

import (
	"slices"
	"strconv"

	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Literals maps those of an auto-parameterized statement to its parameters.
type Literals struct {
	// Negative reports for each literal whether a minus sign belongs to it.
	Negative []bool
	// Of has the literal of each parameter.
	Of []int
}

// Declare makes parameters of all literals that do not stay, and returns their types. It fails for a number that has none.
func (l *Literals) Declare(literals []parser.Literal, stay []bool) (declared []types.OID, ok bool) {
	for i, n := range literals {
		if stay[i] {
			continue
		}
		var oid types.OID
		switch n.Kind {
		case parser.Int4:
			oid = types.OIDInt4
		case parser.Int8:
			oid = types.OIDInt8
		case parser.Decimal:
			oid = types.OIDNumeric
		case parser.Large:
			return nil, false
		}
		l.Of, declared = append(l.Of, i), append(declared, oid)
	}
	return declared, true
}

// Read sets the parameters. current returns a type's present definition. It fails for a value that its type does not take, whose
// error the ordinary path then reports.
func (l *Literals) Read(params []*vector.Vector, literals []parser.Literal, f *format.Context, current func(*types.Type) *types.Type) bool {
	for k, i := range l.Of {
		v, n := params[k], literals[i]
		v.Init(current(v.Type), 1)
		v.Const = true
		if n.Kind == parser.Decimal && l.Negative[i] {
			n.Text = "-" + n.Text
		}
		if n.Kind == parser.String || n.Kind == parser.Decimal {
			if format.ParseText(f, v.Type, -1, n.Text, v, 0) != nil {
				return false
			}
			continue
		}
		x, err := strconv.ParseInt(n.Text, 10, 64)
		if err != nil {
			return false
		}
		if l.Negative[i] {
			x = -x
		}
		switch v.Type {
		case types.Int4:
			vector.Of[int32](v)[0] = int32(x)
		case types.Int8:
			vector.Of[int64](v)[0] = x
		default:
			return false
		}
	}
	return true
}

// NewParameters returns the vectors for Read.
func NewParameters(of []*types.Type) (params []*vector.Vector) {
	for _, t := range of {
		v := vector.New(t, 1)
		v.Const = true
		params = append(params, v)
	}
	return params
}

// KeyWith returns that of a text with the values of the literals that stay.
func KeyWith(text *parser.Lifted, stay []bool) []byte {
	key := slices.Clip(text.Key)
	for i, n := range text.Literals {
		if key = append(key, 0); stay[i] { // sessions may differ in which literals stay
			key = append(append(key, '='), n.Text...)
		}
	}
	return key
}
