package types

import (
	"strconv"
	"sync"
)

// Form implements an extension's base type: its input, output and comparison functions. Vectors and rows hold the values as
// bytes that only the extension interprets.
type Form struct {
	// Name identifies the implementation in stored catalogs, so it must never change.
	Name string
	// Read parses a value, and Write appends its text. Read and Receive may return a value with a *pgerr.Error of severity NOTICE.
	Read  func(text string) (string, error)
	Write func(dst []byte, value string) []byte
	// Receive and Send do the same for the binary format. They are nil if the type has none.
	Receive func(wire string) (string, error)
	Send    func(dst []byte, value string) []byte
	// Recode converts the text within a binary value from or to the client encoding. It is nil if the format contains no text.
	// Use RecodeAll if the whole value is text.
	Recode func(wire []byte, convert func([]byte) ([]byte, error)) ([]byte, error)
	// ReadNumber and WriteNumber replace all other functions for a type that is stored and compared as int8. If lax is set,
	// input may have a wrong check digit (see format.Context).
	ReadNumber  func(text string, lax bool) (int64, error)
	WriteNumber func(dst []byte, value int64) []byte
	// Key returns a value's sort key. Keys are compared under the value's collation if Collated is set, and otherwise bytewise.
	// Values with equal keys are equal. If Key is nil, the type has no order, and values are equal if their bytes are.
	Key      func(value string) string
	Collated bool
	// ReadMod parses the arguments of a type name into a type modifier, and ApplyMod checks or coerces a value to one. Both are
	// nil if the type has no modifiers. WriteMod appends a modifier with its parentheses; if it is nil, the modifier is printed
	// as a number.
	ReadMod  func(args []string) (int32, error)
	ApplyMod func(value string, mod int32) (string, error)
	WriteMod func(dst []byte, mod int32) []byte
	// Fetch evaluates value['key'], and Store assigns to it. A nil pointer means NULL. Both are nil if the type has no
	// subscripts.
	Fetch func(value, key string) *string
	Store func(value *string, key string, to *string) string
}

// forms maps the name of each registered Form to the type that represents it, which is what Root returns.
var forms sync.Map

// RegisterForm registers a Form. It must be called before any catalog is read.
func RegisterForm(f *Form) {
	t := &Type{Name: f.Name, Kind: Base, Phys: Bytes, Len: -1, Category: 'U', Delim: ',', Align: 'i', Storage: 'x', Form: f}
	if f.Number() {
		t.Phys, t.Len, t.ByVal, t.Align, t.Storage = Int64, 8, true, 'd', 'p'
	}
	if f.Collated {
		t.Collation = DefaultCollation
	}
	forms.Store(f.Name, t)
}

// FormNamed returns the type that represents the named Form, or nil.
func FormNamed(name string) *Type {
	t, _ := forms.Load(name)
	found, _ := t.(*Type)
	return found
}

// Number reports whether values are stored and compared as int8. f may be nil.
func (f *Form) Number() bool { return f != nil && f.ReadNumber != nil }

// SortKey returns the sort key of a value, or the value itself if the type has no Key.
func (f *Form) SortKey(value string) string {
	if f.Key == nil {
		return value
	}
	return f.Key(value)
}

// RecodeAll implements Form.Recode for a binary format that is entirely text.
func RecodeAll(wire []byte, convert func([]byte) ([]byte, error)) ([]byte, error) {
	return convert(wire)
}

// Fit applies a modifier, unless it is -1.
func (f *Form) Fit(value string, mod int32) (string, error) {
	if mod < 0 || f.ApplyMod == nil {
		return value, nil
	}
	return f.ApplyMod(value, mod)
}

// AppendMod appends a modifier, unless it is -1.
func (f *Form) AppendMod(dst []byte, mod int32) []byte {
	switch {
	case mod < 0:
		return dst
	case f.WriteMod != nil:
		return f.WriteMod(dst, mod)
	}
	return append(strconv.AppendInt(append(dst, '('), int64(mod), 10), ')')
}
