package format

import (
	"strconv"

	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/vector"
)

// appendLabel appends the label of an enum value.
func appendLabel(dst []byte, ctx *Context, t *types.Type, position float64) []byte {
	if ctx.Positions {
		return strconv.AppendFloat(dst, position, 'g', -1, 64)
	}
	l := t.LabelAt(position)
	if l == nil && ctx.Names != nil { // added since the type was looked up
		if now := ctx.Names.TypeByOID(t.OID); now != nil {
			l = now.LabelAt(position)
		}
	}
	if l == nil {
		return dst
	}
	if later := ctx.later(t); later != t {
		if now := later.LabelAt(position); now != nil && now.OID == l.OID {
			l = now
		}
	}
	return append(dst, l.Name...)
}

func parseLabel(ctx *Context, t *types.Type, text string, out *vector.Vector, i int) error {
	if ctx.Positions {
		position, err := strconv.ParseFloat(text, 64)
		vector.Of[float64](out)[i] = position
		return err
	}
	l := t.LabelNamed(text)
	if l == nil {
		if err := CheckText(text); err != nil {
			return err
		}
		return pgerr.Newf(pgerr.InvalidTextRepresentation, "invalid input value for enum %s: \"%s\"", ctx.typeName(t), text)
	}
	if err := CheckLabelUsable(ctx, t, l); err != nil {
		return err
	}
	vector.Of[float64](out)[i] = l.Position
	return nil
}

// CheckLabelUsable returns an error for an enum label that the current transaction has added.
func CheckLabelUsable(ctx *Context, t *types.Type, l *types.Label) error {
	if !l.New {
		return nil
	}
	if ctx == nil {
		ctx = defaults
	}
	return pgerr.Newf(pgerr.UnsafeNewEnumValueUsage, "unsafe use of new value \"%s\" of enum type %s", l.Name, ctx.typeName(t)).
		WithHint("New enum values must be committed before they can be used.")
}
