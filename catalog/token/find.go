package token

import (
	"iter"
	"regexp"
	"strconv"
	"strings"

	"datapunk/types"
)

// Found is a token in a stored text.
type Found struct {
	Kind     Kind
	Number   types.OID
	Sub      int16     // the column of an Attribute
	Constant types.OID // for a Type: the OID that is cast to it, as in CAST('16385' AS "@t24"), or 0
}

// All returns the tokens of a stored text in their order. Aliases are not among them.
func All(stored string) iter.Seq[Found] {
	return func(yield func(Found) bool) {
		for rest := stored; ; {
			before, after, found := strings.Cut(rest, `"@`)
			if !found || after == "" {
				return
			}
			rest = after
			t := Found{Kind: Kind(after[0])}
			var end string
			if t.Number, end = leadingNumber(after[1:]); len(end) == len(after)-1 {
				continue
			}
			if t.Kind == Attribute {
				if !strings.HasPrefix(end, "_") {
					continue
				}
				var sub types.OID
				sub, end = leadingNumber(end[1:])
				t.Sub = int16(sub)
			}
			if !strings.HasPrefix(end, `"`) {
				continue
			}
			if rest = end[1:]; t.Kind == Type && strings.HasPrefix(rest, ")") {
				t.Constant = castNumber(before)
			}
			if !yield(t) {
				return
			}
		}
	}
}

// castNumber returns the OID of a text that ends in CAST('16385' AS, or 0.
func castNumber(text string) types.OID {
	text, cast := strings.CutSuffix(text, castAs)
	if !cast {
		return 0
	}
	if at := strings.LastIndex(text, castOpens); at >= 0 {
		if n, more := leadingNumber(text[at+len(castOpens):]); more == "" {
			return n
		}
	}
	return 0
}

// leadingNumber reads the digits that a text begins with, and gives what follows them.
func leadingNumber(s string) (types.OID, string) {
	end := 0
	for end < len(s) && s[end] >= '0' && s[end] <= '9' {
		end++
	}
	n, _ := strconv.ParseUint(s[:end], 10, 32)
	return types.OID(n), s[end:]
}

// NamedRelation is the relation that a constant of type regclass names, or 0 for any other token.
func (t Found) NamedRelation() types.OID {
	if t.Kind == Type && t.Number == regclass {
		return t.Constant
	}
	return 0
}

// Relations lists the relations that a stored text names by constants, as nextval('s') does.
func Relations(stored string) (list []types.OID) {
	for t := range All(stored) {
		if oid := t.NamedRelation(); oid != 0 {
			list = append(list, oid)
		}
	}
	return list
}

// Columns lists the columns of its relation that a stored expression names, as often as it does.
func Columns(stored string) (list []int16) {
	for t := range All(stored) {
		if t.Kind == Column {
			list = append(list, int16(t.Number))
		}
	}
	return list
}

var columnText = regexp.MustCompile(`"@c\d+"`)

// Renumber gives the columns of a stored expression other numbers.
func Renumber(stored string, to func(int16) int16) string {
	return columnText.ReplaceAllStringFunc(stored, func(text string) string {
		n, _ := Column.Read(strings.Trim(text, `"`))
		return ColumnText(to(int16(n)))
	})
}

var passiveType = regexp.MustCompile(`\]::"@t\d+"|NULL::"@t\d+"|CAST\([\w".@*=]+ AS "@t\d+"`)

// WithoutPassiveTypes removes the mentions of types that do not depend on a type's columns: the type of an ARRAY[…], of a null,
// and of a converted whole-row reference. The result is for searching only.
func WithoutPassiveTypes(stored string) string { return passiveType.ReplaceAllString(stored, "") }
