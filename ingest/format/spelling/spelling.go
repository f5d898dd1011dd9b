// Package spelling reads numbers and dates as people write them: 1.234,50, ($1,200.00), 31.01.2024, 1/31/24 2:05 PM. It converts them to the
// standard form, which the types' input functions read alike under any DateStyle. Every reader of a text format uses it, except those of
// COPY's own formats.
//
// A value such as 01/02/2024 or 1,234 means nothing by itself. Its column's convention is decided by a survey of the file, which
// takes place when the first value needs it. So a file in standard form is read once.
//
// Invariants:
//
//	S1  A value that two conventions read differently is read by an option, by evidence, or not at all (see File.decide).
//	S2  A value in standard form that all conventions read alike needs no survey, and stays as it is.
package spelling

import (
	"strconv"
	"sync"

	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/format"
)

// The names of the options.
const (
	DecimalOption = "decimal_separator"
	OrderOption   = "date_order"
	YearOption    = "first_year"
)

// Options lists them.
var Options = []string{DecimalOption, OrderOption, YearOption}

// convention is a way to write numbers or dates. Rivals differ in the lowest bit.
type convention int

const (
	decimalPoint convention = iota
	decimalComma
	dayFirst
	monthFirst
	standard // values stay as they are
	conventions
)

// optionValues are the conventions as options and Settled name them.
var optionValues = [conventions]string{".", ",", "dmy", "mdy", ""}

// yearFirst is an order that only an option can choose. It then replaces both others.
const yearFirst = "ymd"

func (c convention) rival() convention { return c ^ 1 }
func (c convention) ofNumbers() bool   { return c <= decimalComma }

// Class says which conventions apply to a column.
type Class uint8

// The classes.
const (
	None    Class = iota // its values are left alone
	Integer              // a Number that may be written 12.0
	Number
	Money   // a Number whose commas separate thousands, unless the file says otherwise
	Date    // also a time, or both
	Boolean // has only the words for null
	Unknown // its type is being inferred

	commaNumber // a Number for which an option excludes the decimal point
)

// ClassOf returns the class of a type. values may be nil.
func ClassOf(t *types.Type, values *format.Context) Class {
	if t = t.BaseType(); t.OID >= types.FirstUser || t.Name == "money" && values != nil && values.Locales.Monetary != nil { // lc_monetary decides
		return None
	}
	switch t.Name {
	case "int2", "int4", "int8":
		return Integer
	case "numeric", "float4", "float8":
		return Number
	case "money":
		return Money
	case "date", "time", "timetz", "timestamp", "timestamptz":
		return Date
	case "bool":
		return Boolean
	}
	return None
}

// Column is a column of a file.
type Column struct {
	Name  string
	Class Class
}

// Rules are what a reader knows before it looks at a file.
type Rules struct {
	// Own is what the part of the file before the reader's position has settled, and Earlier what other files of its source have.
	Own     Settled `json:"own,omitempty"`
	Earlier Settled `json:"earlier,omitempty"`
	// Currencies, if not nil, has the currency of each column by its name, for files that are read as one table.
	Currencies *sync.Map `json:"-"`
	// Report, if not nil, is called with what the file has settled, whenever that may have changed.
	Report func(Settled) `json:"-"`
}

// options are the declared conventions, and the session's.
type options struct {
	decimal, order string
	dateStyle      datetime.DateOrder
	// A year of two digits is one of the hundred from firstYear on. One after lastYear is ambiguous.
	firstYear, lastYear int
}

// CheckOptions checks the values of the package's options among others.
func CheckOptions(o map[string]string) error {
	if value, given := o[DecimalOption]; given && value != "." && value != "," {
		return pgerr.Newf(pgerr.InvalidParameterValue, "option \"%s\" must be a point or a comma", DecimalOption)
	}
	if value, given := o[OrderOption]; given && value != "dmy" && value != "mdy" && value != yearFirst {
		return pgerr.Newf(pgerr.InvalidParameterValue, "option \"%s\" must be dmy, mdy or ymd", OrderOption)
	}
	if value, given := o[YearOption]; given {
		if year, _ := strconv.Atoi(value); year < 1000 || year > 9900 {
			return pgerr.Newf(pgerr.InvalidParameterValue, "option \"%s\" must be a year between 1000 and 9900", YearOption)
		}
	}
	return nil
}

func (o *options) declares(c convention) bool {
	return o.decimal == optionValues[c] || o.order == optionValues[c] || o.order == yearFirst && !c.ofNumbers()
}

// reading is a value as one convention reads it.
type reading struct {
	text     []byte // in standard form; nil if the value does not fit
	currency []byte
	// unusual marks what a column of a known type accepts, but no type is inferred from, such as 1 2 2024.
	unusual bool
	// doubtful marks a number such as (1) or RON 95, from which a type is inferred only if some value of the column has cents.
	doubtful, cents bool
	shortYear       bool // and so the order of its numbers is open
	completedYear   int  // from two digits, or 0
}

// read appends the standard form of a trimmed text to a buffer.
func (o *options) read(c convention, text, buffer []byte) reading {
	const longest = 64
	switch {
	case len(text) > longest:
		return reading{}
	case c.ofNumbers():
		return readNumber(text, optionValues[c][0], buffer)
	case o.order == yearFirst:
		return o.readDate(text, yearFirst, true, buffer)
	}
	return o.readDate(text, optionValues[c], o.order != "", buffer)
}

// Plain reports whether a text is certainly in standard form, and means the same in all conventions.
func (c Class) Plain(text []byte) bool {
	switch c {
	case None:
		return true
	case Date:
		return len(text) >= 10 && text[4] == '-' && countDigits(text[:4]) == 4
	case Integer, Number, Money, commaNumber:
		if len(text) > 0 && text[0] == '-' {
			text = text[1:]
		}
		whole := countDigits(text)
		if whole == len(text) || c == Integer || c == commaNumber || text[whole] != '.' {
			return whole > 0 && whole == len(text)
		}
		fraction := countDigits(text[whole+1:])
		return fraction > 0 && whole+1+fraction == len(text) && (fraction != 3 || whole == 0 || whole > 3 || text[0] == '0')
	}
	return false
}

// countDigits returns how many digits a text begins with.
func countDigits(text []byte) (n int) {
	for n < len(text) && text[n]-'0' <= 9 {
		n++
	}
	return n
}
