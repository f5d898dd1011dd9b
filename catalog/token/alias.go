package token

import (
	"strconv"
	"strings"

	"datapunk/types"
)

// The aliases in a stored query have a marker followed by a name. The functions in this file use them without quotes.
const (
	unnamedMark   = "@n="
	joinMark      = "@j="
	usingMark     = "@u"
	placeMark     = "@k"
	duplicateMark = "@d="
)

// Unnamed is the alias of an item of FROM that the query gave none: "@n=name".
func Unnamed(name string) string { return unnamedMark + name }

// IsUnnamed reports whether Unnamed generated an alias.
func IsUnnamed(alias string) bool { return strings.HasPrefix(alias, unnamedMark) }

// WholeRow replaces * after an alias that is also the name of a column.
const WholeRow = "@*"

// DuplicateColumn returns a name for a column whose name is ambiguous in its FROM item, from its 0-based position: "@d=2". Only * can
// reference such a column.
func DuplicateColumn(place int) string { return duplicateMark + strconv.Itoa(place) }

// ReadDuplicateColumn returns the position in a name that DuplicateColumn generated.
func ReadDuplicateColumn(name string) (place int, ok bool) {
	number, ok := strings.CutPrefix(name, duplicateMark)
	place, err := strconv.Atoi(number)
	return place, ok && err == nil && place >= 0
}

// JoinAlias is the alias of a join, "@j=name". It hides nothing within the join.
func JoinAlias(name string) string { return joinMark + name }

// ReadJoinAlias returns the name in an alias that JoinAlias made.
func ReadJoinAlias(alias string) (name string, ok bool) { return strings.CutPrefix(alias, joinMark) }

// UsingAlias returns the alias after USING of a query's nth join: "@u1=name". The name may be empty. Operators that must be
// identified precede it: "@u1:98:16400=name".
func UsingAlias(nth int, operators []types.OID, name string) string {
	alias := usingMark + strconv.Itoa(nth)
	for _, oid := range operators {
		alias += ":" + strconv.FormatUint(uint64(oid), 10)
	}
	return alias + "=" + name
}

// UsingOperators returns the operators in an alias that UsingAlias made.
func UsingOperators(alias string) (list []types.OID) {
	if !strings.HasPrefix(alias, usingMark) {
		return nil
	}
	head, _, _ := strings.Cut(alias, "=")
	for _, digits := range strings.Split(head, ":")[1:] {
		oid, _ := leadingNumber(digits)
		list = append(list, oid)
	}
	return list
}

// ReadUsingAlias returns the name in an alias that UsingAlias made.
func ReadUsingAlias(alias string) (name string, ok bool) {
	if !strings.HasPrefix(alias, usingMark) {
		return "", false
	}
	_, name, _ = strings.Cut(alias, "=")
	return name, true
}

// ColumnAlias lists a column of a relation: "@c3=name" if the table gave the name, "@a3=name" if the query did.
func ColumnAlias(number int16, name string, byQuery bool) string {
	kind := Column
	if byQuery {
		kind = Attribute
	}
	return kind.prefix() + strconv.Itoa(int(number)) + "=" + name
}

// ReadColumnAlias parses an alias that ColumnAlias generated.
func ReadColumnAlias(alias string) (number int16, name string, byQuery, ok bool) {
	head, name, _ := strings.Cut(alias, "=")
	n, ok := Column.Read(head)
	if ok {
		return int16(n), name, false, true
	}
	n, ok = Attribute.Read(head)
	return int16(n), name, true, ok
}

// Place is a column of one of the items of a join, or of one of several calls in FROM. Items count from 0.
type Place struct {
	Item   int
	Number int16
}

// Alias returns the alias of the column: "@k1.2=name" is column 2 of the second item.
func (p Place) Alias(name string) string {
	return placeMark + strconv.Itoa(p.Item) + "." + strconv.Itoa(int(p.Number)) + "=" + name
}

// ReadPlaces parses the aliases that Place.Alias generated. It returns nil for other aliases.
func ReadPlaces(aliases []string) map[Place]string {
	if len(aliases) == 0 || !strings.HasPrefix(aliases[0], placeMark) {
		return nil
	}
	names := map[Place]string{}
	for _, alias := range aliases {
		head, name, _ := strings.Cut(strings.TrimPrefix(alias, placeMark), "=")
		item, number, _ := strings.Cut(head, ".")
		i, _ := strconv.Atoi(item)
		n, _ := strconv.Atoi(number)
		names[Place{i, int16(n)}] = name
	}
	return names
}
