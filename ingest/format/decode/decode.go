// Package decode has what the readers of binary formats share: conversions of their scalars, nested values, and reading row by row.
package decode

import (
	"fmt"
	"strconv"

	"datapunk/internal/budget"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/format"
	"datapunk/types/jsonb"
	"datapunk/types/vector"
)

// MaxDepth bounds the nesting of schemas and values.
const MaxDepth = 100

type failure struct{ error }

// Must unwinds to the nearest Catch if there is an error. It saves recursive decoders from checking each step.
func Must(err error) {
	if err != nil {
		panic(failure{err})
	}
}

// Failf is Must for a new error.
func Failf(message string, args ...any) { Must(fmt.Errorf(message, args...)) }

// Catch runs fn and returns the error that it has passed to Must.
func Catch(fn func()) (err error) {
	defer func() {
		fault := recover()
		if f, ok := fault.(failure); ok {
			err = f.error
		} else if fault != nil {
			panic(fault)
		}
	}()
	fn()
	return nil
}

// AppendJSON appends a scalar as to_jsonb converts it.
func AppendJSON(dst []byte, v *vector.Vector, i int) ([]byte, error) {
	if v.Null(i) {
		return append(dst, "null"...), nil
	}
	text, err := format.Text(nil, nil, v, i)
	switch {
	case err != nil:
		return nil, err
	case v.Type == types.BoolType:
		return strconv.AppendBool(dst, vector.Of[bool](v)[i]), nil
	case v.Type == types.JSON, v.Type.Category == 'N' && text[len(text)-1]-'0' <= 9:
		return append(dst, text...), nil
	}
	return jsonb.AppendQuoted(dst, string(text)), nil
}

// ListType returns the type of a list: an array of scalars, or else jsonb.
func ListType(element *types.Type) *types.Type {
	if element == types.JSONB || element.IsArray() {
		return types.JSONB
	}
	return types.Builtin(element.Array)
}

// Nested builds arrays and jsonb values within the node's memory. Its methods fail by Must.
type Nested struct {
	Memory budget.Growth
	text   []byte
	scalar vector.Vector
}

// elementBytes is about what an element needs beside its bytes.
const elementBytes = 48

// Array sets a row to an array. For each element, fill calls add and sets the row that it returns.
func (n *Nested) Array(out *vector.Vector, row int, fill func(add func() (*vector.Vector, int))) {
	elements, count, heap := vector.New(out.Type.Elem, 16), 0, 0
	fill(func() (*vector.Vector, int) {
		if count == elements.Cap() {
			Must(budget.Check(int64(elementBytes * count)))
		}
		Must(n.Memory.Add(elementBytes + elements.HeapBytes() - heap))
		count, heap = count+1, elements.HeapBytes()
		Must(budget.CheckValue(8*count + heap))
		elements.Grow(count)
		return elements, count - 1
	})
	if count == 0 {
		out.SetBytes(row, array.Empty(out.Type.Elem).Bytes())
		return
	}
	Must(budget.Check(int64(elementBytes*count + 3*elements.HeapBytes())))
	out.SetBytes(row, array.FromVector(out.Type.Elem.OID, elements, count))
}

// JSON sets a row to the value that write produces with the methods below.
func (n *Nested) JSON(out *vector.Vector, row int, write func()) {
	n.text = n.text[:0]
	write()
	Must(budget.Check(4 * int64(len(n.text))))
	Must(format.CheckText(n.text))
	b, err := jsonb.ParseUntil(string(n.text), n.Memory.Stop)
	Must(err)
	out.SetBytes(row, b)
}

// Text returns the JSON that has been written.
func (n *Nested) Text() []byte { return n.text }

// begin starts a value or key of about a size.
func (n *Nested) begin(size int) {
	Must(n.Memory.Add(elementBytes + size))
	Must(budget.CheckValue(len(n.text) + size))
	grown, err := budget.Grow(n.text, elementBytes+6*size)
	Must(err)
	n.text = grown
	if end := len(grown) - 1; end >= 0 && grown[end] != '[' && grown[end] != '{' && grown[end] != ':' {
		n.text = append(n.text, ',')
	}
}

// Open writes an opening bracket or a literal.
func (n *Nested) Open(token string) {
	n.begin(0)
	n.text = append(n.text, token...)
}

// End writes a closing bracket.
func (n *Nested) End(token string) { n.text = append(n.text, token...) }

// Key writes the name of a member.
func (n *Nested) Key(name string) {
	n.begin(len(name))
	n.text = append(jsonb.AppendQuoted(n.text, name), ':')
}

// Scalar writes the value that set stores in row 0 of a vector.
func (n *Nested) Scalar(t *types.Type, set func(*vector.Vector)) {
	n.scalar.Init(t, 1)
	set(&n.scalar)
	n.begin(n.scalar.HeapBytes())
	text, err := AppendJSON(n.text, &n.scalar, 0)
	Must(err)
	n.text = text
}
