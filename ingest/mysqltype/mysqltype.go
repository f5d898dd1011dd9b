// Package mysqltype maps the column types of MySQL and MariaDB to PostgreSQL types that hold all their values.
package mysqltype

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
)

// Kind is a family of types.
type Kind uint8

// The kinds. Their numbers are stored with the definitions of followed tables.
const (
	Other   Kind = iota // read as text
	Integer             // also year
	Decimal
	Float
	Bit
	String // also enum and set
	Binary
	Temporal // date, datetime and timestamp, which have zero values
	Spatial
)

// Type is a column type.
type Type struct {
	Name string // in lower case, without arguments
	Kind Kind
	// Length and Scale are its numeric arguments, or 0.
	Length, Scale int
	Unsigned      bool
}

var names = [...]string{
	Integer:  " tinyint smallint mediumint int integer bigint year ",
	Decimal:  " decimal numeric ",
	Float:    " float double real ",
	Bit:      " bit ",
	String:   " char varchar tinytext text mediumtext longtext enum set ",
	Binary:   " binary varbinary tinyblob blob mediumblob longblob vector ",
	Temporal: " date datetime timestamp ",
	Spatial:  " geometry point linestring polygon multipoint multilinestring multipolygon geometrycollection geomcollection ",
}

// Parse reads a type as SHOW COLUMNS prints it, such as "int(10) unsigned".
func Parse(text string) Type {
	text = strings.ToLower(text)
	t := Type{Name: text[:strings.IndexAny(text+" ", "( ")], Unsigned: strings.Contains(text[strings.LastIndexByte(text, ')')+1:], "unsigned")}
	for kind, list := range names {
		if strings.Contains(list, " "+t.Name+" ") {
			t.Kind = Kind(kind)
		}
	}
	if arguments, _, ok := strings.Cut(text[len(t.Name):], ")"); ok && !strings.Contains(arguments, "'") {
		length, scale, _ := strings.Cut(strings.TrimPrefix(arguments, "("), ",")
		t.Length, _ = strconv.Atoi(strings.TrimSpace(length))
		t.Scale, _ = strconv.Atoi(strings.TrimSpace(scale))
	}
	return t
}

// Postgres returns the PostgreSQL type. A time ranges over ±838 hours, and a char is read without its padding.
func (t Type) Postgres() string {
	switch {
	case t.Kind == Integer:
		return t.integer()
	case t.Kind == Decimal:
		return fmt.Sprintf("numeric(%d,%d)", cmp.Or(t.Length, 10), t.Scale)
	case t.Kind == Bit && t.Length > 1:
		return fmt.Sprintf("bit(%d)", t.Length)
	case t.Kind == Binary:
		return "bytea"
	case (t.Name == "char" || t.Name == "varchar") && t.Length > 0:
		return fmt.Sprintf("varchar(%d)", t.Length)
	}
	return cmp.Or(map[string]string{"bit": "boolean", "float": "real", "double": "double precision", "real": "double precision", "date": "date",
		"datetime": "timestamp", "timestamp": "timestamptz", "time": "interval", "json": "jsonb", "uuid": "uuid", "inet4": "inet",
		"inet6": "inet"}[t.Name], "text")
}

func (t Type) integer() string {
	bits := map[string]int{"tinyint": 8, "year": 13, "smallint": 16, "mediumint": 24, "int": 32, "integer": 32, "bigint": 64}[t.Name]
	if t.Unsigned {
		bits++
	}
	switch {
	case bits <= 16:
		return "smallint"
	case bits <= 32:
		return "integer"
	case bits <= 64:
		return "bigint"
	}
	return "numeric(20,0)"
}

// Select returns an expression whose text is valid input for the Postgres type, except that Binary values are raw, a timestamp is in
// the session's time zone, and dates may be zero.
func (t Type) Select(column string) string {
	switch {
	case t.Kind == Bit:
		return fmt.Sprintf("LPAD(BIN(%s + 0), %d, '0')", column, max(t.Length, 1))
	case t.Kind == Spatial:
		return fmt.Sprintf("CONCAT(IF(ST_SRID(%[1]s) = 0, '', CONCAT('SRID=', ST_SRID(%[1]s), ';')), ST_AsText(%[1]s %s))", column, longitudeFirst)
	case t.Name == "float": // which is printed with six digits
		return "(" + column + " + 0e0)"
	}
	return column
}

// ZeroDate reports whether the text of a Temporal value has a zero year, month or day. It then stands for null.
func ZeroDate[T string | []byte](text T) bool {
	return len(text) >= 10 && text[4] == '-' && (string(text[:4]) == "0000" || string(text[5:7]) == "00" || string(text[8:10]) == "00")
}
