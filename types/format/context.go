// Package format implements the text and binary I/O of every type, as PostgreSQL's input, output, receive and send functions
// do. The wire protocol, COPY and casts through text use it.
//
// Output appends to the caller's buffer, and does not allocate for the common types. A Context has the session's settings
// (DateStyle, TimeZone, bytea_output) and resolves the names of reg* values. A nil Context means the defaults.
//
// Invariants: ParseText reads the output of AppendText back as an equal value, and likewise for the binary format. Parsed text
// is valid UTF-8 without NUL. A value that is parsed with a type modifier conforms to it, or the input fails with 22001 or
// 22003.
//
// Values in a types.Bytes vector are represented as follows. uuid is its 16 bytes. json and jsonpath are text. char(n) is
// padded with blanks, and name has at most 63 bytes. A snapshot has its wire format. Bit strings, network addresses, geometric
// types, jsonb, records, and ranges and multiranges are encoded by the packages bitstring, network, geometry, jsonb, record and
// ranges. Arrays, including oidvector and int2vector (lower bound 0), are encoded by package array. Among the integers, a tid
// is block<<16|offset, and oid, reg*, xid and cid are unsigned and below 2^32.
package format

import (
	"sync/atomic"

	"datapunk/internal/compat"
	"datapunk/internal/locale"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/numeric"
	"datapunk/types/vector"
)

// Context has the session settings that affect the input and output of values.
type Context struct {
	Datetime         *datetime.Style
	Level            compat.Level
	NoArrayNulls     bool            // array_nulls = off; ignored with Positions
	QuoteAll         bool            // quote_all_identifiers = on
	ByteaEscape      bool            // bytea_output = escape
	XMLDocument      bool            // xmloption = document
	XMLHex           bool            // xmlbinary = hex
	ExtraFloatDigits int             // below 1: rounded output with digits10+n digits
	Locales          numeric.Locales // lc_numeric and lc_monetary; ignored with Positions
	Names            Names
	// Positions selects the format of constants in stored expressions, which survives changes to their types. An enum value is
	// written as its label's position, and a row begins with its column numbers: 1.3.(a,b).
	Positions bool
	// Later, if not nil, returns the current version of an enum or composite type, or nil. Output is then written for that
	// version.
	Later func(*types.Type) *types.Type
	// Lax is true while numbers with a wrong check digit are accepted, as the extension isn allows. nil means false.
	Lax *atomic.Bool
	// Client is the encoding of text within binary formats. nil means UTF-8.
	Client Charset
	// Decode converts text from the named encoding to UTF-8, for binary xml, which declares its own. If it is nil, only UTF-8
	// is supported.
	Decode func(set string, text []byte) ([]byte, error)
	// Interrupt returns an error once the statement is cancelled. It may be nil.
	Interrupt func() error
	// Notice sends a notice to the client, from any goroutine. It may be nil.
	Notice func(*pgerr.Error)
	// interruptible is set while Text prints a value whose output may be long. Printing then checks Interrupt.
	interruptible bool
}

// Names resolves the names of reg* values and user-defined types. With a nil Names, only built-in types, functions and
// operators are known.
type Names interface {
	// RegIn finds the object a reg* text names; class is the reg type's name. The
	// error is PostgreSQL's (42P01, 42883, 42704 …).
	RegIn(class, text string) (types.OID, error)
	// RegOut prints an object; ok is false if it does not exist (its number is shown).
	RegOut(class string, oid types.OID) (text string, ok bool)
	// TypeByOID finds the element and field types of arrays and records.
	TypeByOID(types.OID) *types.Type
	// CheckDomain checks rows of v, including nulls, against a domain's constraints. It returns a *vector.RowError for the
	// first violation.
	CheckDomain(t *types.Type, v *vector.Vector, sel []int32) error
}

// defaults stands for a nil Context.
var defaults = &Context{ExtraFloatDigits: 1}

// Quoting returns the rules for quoting identifiers for the client.
func (c *Context) Quoting() (q Quoting) {
	if c != nil && c.QuoteAll {
		q |= QuoteAll
	}
	if c != nil && compat.NewKeywords.In(c.Level) {
		q |= quoteNewer
	}
	return q
}

// Money returns the conventions of lc_monetary.
func (c *Context) Money() *locale.Money {
	if c == nil || c.Positions {
		c = defaults
	}
	return c.Locales.Monetary.Money()
}

// Copy returns a copy of c that later changes to the settings do not affect.
func (c *Context) Copy() *Context {
	own := *c
	if c.Datetime != nil {
		own.Datetime = new(*c.Datetime)
	}
	return &own
}

// PollInterrupt is called for element k of a loop over a value's elements. At intervals it checks for cancellation.
func (c *Context) PollInterrupt(k int) error {
	const every = 1 << 8
	if k%every != every-1 || c == nil || c.Interrupt == nil {
		return nil
	}
	return c.Interrupt()
}

// typeName returns a type's name for error messages, with its schema if that is needed.
func (c *Context) typeName(t *types.Type) string {
	if c.Names != nil && types.Builtin(t.OID) == nil {
		if name, ok := c.Names.RegOut("regtype", t.OID); ok {
			return name
		}
	}
	return TypeName(t, -1)
}

// later returns the version of t for which output is written.
func (c *Context) later(t *types.Type) *types.Type {
	if c.Later != nil {
		if now := c.Later(t); now != nil {
			return now
		}
	}
	return t
}

func (c *Context) typeByOID(oid types.OID) *types.Type {
	if t := types.Builtin(oid); t != nil || c.Names == nil {
		return t
	}
	return c.Names.TypeByOID(oid)
}

// fieldType returns the type of a row's field by OID. Without a catalog, it searches the fields of the row's type.
func (c *Context) fieldType(row *types.Type, oid types.OID) *types.Type {
	if t := c.typeByOID(oid); t != nil {
		return t
	}
	for _, f := range row.Fields {
		if f.Type != nil && f.Type.OID == oid {
			return f.Type
		}
	}
	return nil
}
