// Package record converts the self-describing records of streams, document stores and APIs to typed values.
package record

import (
	gojson "encoding/json"
	"unsafe"

	"datapunk/ingest/format"
	"datapunk/ingest/format/guess"
	"datapunk/ingest/format/json"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/types"
	pgformat "datapunk/types/format"
	"datapunk/types/jsonb"
	"datapunk/types/vector"
)

// Op is what a record does to a table.
type Op uint8

// The operations. Upsert, Update and Delete find their row by the primary key.
const (
	Insert   Op = iota
	Upsert      // Update if the row exists, else Insert
	Update      // columns without a field keep their values
	Delete      // only the key's fields count
	Truncate    // removes all rows; there are no fields
)

// Record is a message of a stream, or a change of a row.
type Record struct {
	format.Origin
	Op     Op
	Fields []Field
	Err    *pgerr.Error // why it could not be decoded, or nil

	// Table is set for a change of a table, as opposed to a message.
	Table *Table
	// Old is the row before an Upsert or Update, or its key. It may be nil if the key is unchanged.
	Old []Field
	// Unchecked means that the source has neither checked foreign keys nor run their actions.
	Unchecked bool
}

// Kind says how a field's text is written.
type Kind uint8

// The kinds.
const (
	Null   Kind = iota
	Input       // in the input syntax of the column's type
	String      // the content of a JSON string: like Input, except that it remains a string in a json or jsonb column
	JSON        // any other JSON value
)

// Field is a named value.
type Field struct {
	Name, Text string
	Kind       Kind
}

// FromJSON appends the members of a JSON object to fields.
func FromJSON(fields []Field, object []byte) ([]Field, *pgerr.Error) {
	return FromJSONText(fields, string(object))
}

// FromJSONText is like FromJSON. Names and values without escapes share the object's memory.
func FromJSONText(fields []Field, object string) ([]Field, *pgerr.Error) {
	view := func(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) } // Members neither writes to nor reuses bytes
	err := json.Members(unsafe.Slice(unsafe.StringData(object), len(object)), func(name, value []byte, quoted bool) {
		f := Field{Name: view(name), Text: view(value), Kind: JSON}
		if quoted {
			f.Kind = String
		} else if f.Text == "null" {
			f.Text, f.Kind = "", Null
		}
		fields = append(fields, f)
	})
	return fields, err
}

// InputText returns the value of a non-null field in the input syntax of a type.
func (f Field) InputText(t *types.Type) (string, error) {
	if err := pgformat.CheckText(f.Text); err != nil {
		return "", err
	}
	if err := budget.Check(int64(format.ParseCost(len(f.Text)))); err != nil {
		return "", err
	}
	root := t.BaseType()
	switch isJSON := root == types.JSONB || root == types.JSON; {
	case isJSON && f.Kind == String:
		quoted, err := gojson.Marshal(f.Text)
		return string(quoted), err
	case !isJSON && f.Kind == JSON && (f.Text[0] == '{' || f.Text[0] == '['):
		nested, err := jsonb.Parse(f.Text)
		if err != nil {
			return "", err
		}
		return format.Literal(t, nested), nil
	}
	return f.Text, nil
}

// Store converts a field to the type of out with a type modifier, and stores it in row i.
func (f Field) Store(style *pgformat.Context, mod int32, out *vector.Vector, i int) error {
	if f.Kind == Null {
		return pgformat.SetNull(style, out.Type, out, i)
	}
	if out.Nulls.Clear(i); mod < 0 && f.storePlain(out, i) {
		return nil
	}
	text, err := f.InputText(out.Type)
	if err != nil {
		return err
	}
	return pgformat.ParseText(style, out.Type, mod, text, out, i)
}

// storePlain is a shortcut for JSON numbers and short strings. It reports whether it has stored the field.
func (f Field) storePlain(out *vector.Vector, i int) bool {
	switch t := out.Type; {
	case len(f.Text) >= budget.Large:
	case f.Kind == JSON && (t == types.Int8 || t == types.NumericType):
		return guess.Read(t, '.', unsafe.Slice(unsafe.StringData(f.Text), len(f.Text)), out, i)
	case f.Kind != JSON && t == types.Text && pgformat.CheckText(f.Text) == nil:
		out.SetString(i, f.Text)
		return true
	}
	return false
}
