package mysqlschema

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"datapunk/ingest/mysqltype"
)

// class is a family of types whose values behave alike in expressions.
type class uint8

const (
	opaqueClass class = iota // can only be passed on
	nullClass
	integerClass
	decimalClass
	floatClass
	textClass
	binaryClass
	dateClass
	datetimeClass
	timeClass
	uuidClass
)

func (c class) exact() bool    { return c == integerClass || c == decimalClass }
func (c class) numeric() bool  { return c.exact() || c == floatClass }
func (c class) calendar() bool { return c == dateClass || c == datetimeClass }

// term is a translated expression with the type that MySQL gives it.
type term struct {
	sql   string
	class class
	// scale is the number of fractional digits that MySQL shows. It computes with digits of them, which are more after a division.
	scale, digits int
	// rounded means that a subquery or view has dropped the further digits, which MySQL may keep.
	rounded bool
	// irregular means that MySQL's text of a value is not determined by the class and the scale.
	irregular bool
	collation string  // of a text that depends on a column
	column    *Column // if it is one
	constant  *string // if it is a string
}

func (t term) with(format string, args ...any) term {
	t.sql, t.irregular = fmt.Sprintf(format, args...), t.irregular || t.column != nil && t.column.zeroFill > 0
	t.column, t.constant = nil, nil
	return t
}

func integerTerm(format string, args ...any) term {
	return term{class: integerClass}.with(format, args...)
}

func sqlOf(t term) string { return t.sql }

func (t term) ignoresCase() bool { return t.collation == "" || strings.HasSuffix(t.collation, "_ci") }

// term returns the column's type, without SQL.
func (c *Column) term() term {
	t := term{column: c}
	switch kind, name := c.Type.Kind, c.Type.Name; {
	case kind == mysqltype.Integer:
		t.class = integerClass
	case kind == mysqltype.Decimal:
		t.class, t.scale, t.digits = decimalClass, c.Type.Scale, c.Type.Scale
	case kind == mysqltype.Float:
		t.class = floatClass
	case kind == mysqltype.String:
		t.class, t.collation = textClass, c.collation
	case kind == mysqltype.Binary:
		t.class = binaryClass
	case name == "date":
		t.class = dateClass
	case kind == mysqltype.Temporal:
		t.class, t.scale, t.irregular = datetimeClass, c.Type.Length, name == "timestamp"
	case name == "time":
		t.class, t.scale = timeClass, c.Type.Length
	case name == "uuid":
		t.class = uuidClass
	}
	return t
}

// shown returns a value as a query returns it.
func shown(t term) term {
	if t.class == decimalClass && t.column == nil {
		t.sql = fmt.Sprintf("round(%s, %d)", t.sql, t.scale)
	}
	return t
}

// settled is for a use in which it depends on the server or on its plan whether a quotient is rounded first.
func (x *translator) settled(t term) term {
	if t.digits > t.scale {
		x.differs("a quotient or average that is used further may differ in its last digits")
	}
	return t
}

const implicitConversion = "an implicit conversion between types"

// number converts an operand of arithmetic.
func (x *translator) number(t term) term {
	if t.rounded {
		x.settled(t)
	}
	switch {
	case t.class == nullClass:
		return integerTerm("NULL::integer")
	case t.constant != nil && isDecimal(*t.constant):
		return term{class: floatClass}.with("%s::float8", t.sql)
	case !t.class.numeric():
		x.refuse(implicitConversion)
	case t.class == floatClass:
		if t.column != nil && t.column.Type.Length > 0 {
			x.differs("results of floating-point columns are not rounded to their declared digits")
		}
		return t.with("(%s)::float8", t.sql)
	}
	t.column = nil
	return t
}

func isDecimal(text string) bool {
	digits := strings.Replace(strings.TrimPrefix(text, "-"), ".", "", 1)
	return digits != "" && len(digits) <= 15 && strings.Trim(digits, "0123456789") == ""
}

// text converts a value to MySQL's text of it.
func (x *translator) text(t term) term {
	out := term{class: textClass}
	switch width := cmp.Or(t.column, &Column{}).zeroFill; {
	case t.class == textClass:
		return t
	case t.irregular, width > 0 && t.class != integerClass:
	case width > 0:
		return out.with("lpad(%[1]s::text, greatest(%[2]d, length(%[1]s::text)), '0')", t.sql, width)
	case t.class.exact(), t.class == nullClass, t.class == uuidClass, t.class.calendar() && t.scale == 0:
		return out.with("(%s)::text", shown(t).sql)
	}
	return out.with("%s", x.refuse("the conversion of such a value to text"))
}

// adopt gives a string constant a class like that of another operand, if both systems read it alike.
func adopt(t term, like class) term {
	is := func(layout string) bool {
		at, err := time.Parse(layout, *t.constant)
		return err == nil && at.Format(layout) == *t.constant
	}
	switch {
	case t.constant == nil:
	case like.calendar() && is(time.DateOnly):
		return term{class: dateClass, sql: "date " + t.sql}
	case like.calendar() && is(time.DateTime):
		return term{class: datetimeClass, sql: "timestamp " + t.sql}
	case like == timeClass && is(time.TimeOnly), like == uuidClass, like == binaryClass && !strings.Contains(t.sql, `\`):
		return term{class: like, sql: t.sql}
	}
	return t
}

// leadingClass returns the class of the first operand that is neither null nor a string constant.
func leadingClass(list []term) class {
	if i := slices.IndexFunc(list, func(t term) bool { return t.constant == nil && t.class != nullClass }); i >= 0 {
		return list[i].class
	}
	return textClass
}

// common returns the type that holds all operands.
func (x *translator) common(list []term) term {
	out := term{class: nullClass}
	for _, t := range list {
		switch t = t.with(""); {
		case t.class == nullClass:
		case out.class == nullClass:
			out = t
		case out.class != t.class && !(out.class.numeric() && t.class.numeric()) && !(out.class.calendar() && t.class.calendar()):
			x.refuse(implicitConversion)
		default:
			if out.collation == "" || !t.ignoresCase() {
				out.collation = t.collation
			}
			out.irregular = out.irregular || t.irregular || out.scale != t.scale || out.class != t.class && t.class.calendar()
			out.class, out.scale, out.digits = max(out.class, t.class), max(out.scale, t.scale), max(out.digits, t.digits)
		}
	}
	return out
}

// alternatives converts the values of which an expression returns one, and returns its type.
func (x *translator) alternatives(list []term) term {
	for i, t := range list {
		list[i] = adopt(t, leadingClass(list))
	}
	anyText := slices.ContainsFunc(list, func(t term) bool { return t.class == textClass })
	for i, t := range list {
		if anyText {
			list[i] = x.text(t)
		} else if t.class == floatClass && slices.ContainsFunc(list, exceedsReal) {
			if list[i] = x.number(t); !exceedsReal(t) {
				x.differs("a float that is mixed with other numbers shows more digits")
			}
		}
	}
	return x.common(list)
}

// exceedsReal reports whether a value may need more than single precision.
func exceedsReal(t term) bool {
	return t.class != nullClass && t.sql != "0" && (t.column == nil || t.column.Type.Name != "float")
}

// comparison is what a comparison depends on.
type comparison uint8

const (
	equality comparison = iota
	ordering
	pattern
)

// compare converts values that are compared, grouped or sorted.
func (x *translator) compare(how comparison, list ...term) []term {
	like := leadingClass(list)
	year := slices.ContainsFunc(list, func(t term) bool { return t.column != nil && t.column.Type.Name == "year" })
	for i, t := range list {
		if list[i] = x.settled(adopt(t, like)); t.constant != nil && like.numeric() && isDecimal(*t.constant) {
			list[i] = term{class: decimalClass, sql: *t.constant}
		}
		if year && len(list[i].sql) <= 2 && t.sql != "0" {
			x.refuse("a year of two digits")
		}
	}
	switch all := x.common(list); {
	case all.class == opaqueClass, all.class == uuidClass && how == ordering:
		x.differs("compares values by the rules of their new type")
	case all.class != textClass, how == equality && areLabels(list):
	case all.ignoresCase():
		x.differs("compares text with regard to case")
	case how == ordering || !strings.HasSuffix(all.collation, "_bin"):
		x.differs("compares text by the database's collation")
	case how == pattern || strings.Contains(all.collation, "_nopad_") || strings.Contains(all.collation, "_0900_"):
	case x.stored:
		for i, t := range list {
			list[i] = t.with("rtrim(%s)", t.sql)
		}
	default: // rtrim would prevent the use of indexes
		x.differs("compares text with regard to trailing spaces")
	}
	return list
}

// areLabels reports whether the operands are an enum and its labels, which differ in any collation.
func areLabels(list []term) bool {
	c := list[0].column
	return c != nil && c.Type.Name == "enum" &&
		!slices.ContainsFunc(list[1:], func(t term) bool { return t.constant == nil || !slices.Contains(c.labels, *t.constant) })
}

// assign converts a value that is stored in a column.
func (x *translator) assign(c *Column, t term) string {
	to := c.term()
	switch t = adopt(t, to.class); {
	case t.class == nullClass:
	case c.Type.Name == "char":
		return "rtrim(" + x.text(x.settled(t)).sql + ")"
	case to.class == textClass && (t.class == textClass || c.Type.Name != "enum" && c.Type.Name != "set"):
		return x.text(x.settled(t)).sql
	case to.class == floatClass && c.Type.Length > 0 && !isDecimal(t.sql), to.class.exact() && t.class == floatClass:
		x.differs("a floating-point value may be rounded differently")
	case to.class.numeric() && t.class.numeric():
	case to.class == dateClass && t.class.calendar():
	case to.class != t.class && !(to.class.calendar() && t.class.calendar()), t.scale > to.scale, c.Type.Name == "binary":
		return x.refuse("the conversion to the column's type")
	}
	return t.sql
}
