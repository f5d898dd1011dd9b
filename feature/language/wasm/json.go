package wasm

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"

	"datapunk/ext"
	"datapunk/ext/language/value"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// encoder makes the values that json.Marshal turns into a plugin's arguments (value.Builder).
type encoder struct{ style *format.Context }

func (encoder) Null() any                                    { return nil }
func (encoder) List(_ *types.Type, items []any) (any, error) { return items, nil }

func (encoder) Object(fields []types.Field, values []any) any {
	object := make(map[string]any, len(fields))
	for k, f := range fields {
		object[f.Name] = values[k]
	}
	return object
}

func (e encoder) Scalar(v *vector.Vector, i int) (any, error) {
	t := v.Type.BaseType()
	if t.OID == types.OIDBool || t.OID == types.OIDBytea || t.OID == types.OIDTimestamptz {
		return ext.RowOf(e.style, []*vector.Vector{v}, i)[0], nil
	}
	text, err := format.Text(nil, e.style, v, i)
	if value.IsJSON(t) || t.Category == 'N' && !format.IsReg(t) && json.Valid(text) {
		return json.RawMessage(text), err
	}
	return string(text), err
}

// decoder reads a plugin's results, which are valid JSON without surrounding space (value.Reader).
type decoder struct{}

func (decoder) IsNull(x json.RawMessage) bool { return x == nil || string(x) == "null" }

func (decoder) Items(x json.RawMessage) (items []json.RawMessage, ok bool) {
	ok = x[0] == '[' && json.Unmarshal(x, &items) == nil
	return items, ok
}

func (decoder) Fields(x json.RawMessage, fields []types.Field) (values []json.RawMessage, err error) {
	var object map[string]json.RawMessage
	if json.Unmarshal(x, &object) != nil {
		return nil, pgerr.New(pgerr.DatatypeMismatch, "a row must be a JSON object")
	}
	return sliceutil.Map(fields, func(f types.Field) json.RawMessage { return object[f.Name] }), nil
}

func (decoder) Text(x json.RawMessage, t *types.Type) (text string, err error) {
	if value.IsJSON(t) || x[0] != '"' {
		return string(x), nil
	}
	if err := json.Unmarshal(x, &text); err != nil || t.OID != types.OIDBytea {
		return text, err
	}
	data, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return "", pgerr.New(pgerr.InvalidTextRepresentation, "a result of type bytea must be in base64")
	}
	return `\x` + hex.EncodeToString(data), nil
}
