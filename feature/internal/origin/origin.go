// Package origin identifies the columns of a table across branches, by desc.Column.Origin and Conversion (decision 068).
//
// An origin is a list of tokens, and two columns are the same if they share one. A column that is older than the first branch or
// commit has the digest of its name at that time.
package origin

import (
	"crypto/sha256"
	"encoding/hex"
	"regexp"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
)

// maxTokens bounds the origin of a column that several branches have added independently.
const maxTokens = 16

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:8])
}

// Of returns the origin of a column.
func Of(c *desc.Column) string {
	if c.Origin != "" {
		return c.Origin
	}
	return digest(c.Name)
}

// Same reports whether two columns have a common origin.
func Same(a, b *desc.Column) bool {
	tokens := strings.Fields(Of(a))
	return slices.ContainsFunc(strings.Fields(Of(b)), func(token string) bool { return slices.Contains(tokens, token) })
}

// Union returns the origin of a column that is merged from two.
func Union(a, b *desc.Column) string {
	tokens := strings.Fields(Of(a))
	for token := range strings.FieldsSeq(Of(b)) {
		if !slices.Contains(tokens, token) {
			tokens = append(tokens[:min(len(tokens), maxTokens-1)], token)
		}
	}
	return strings.Join(tokens, " ")
}

// Find returns the position of the live column of a table that has the origin of c, or -1.
func Find(table *desc.Relation, c *desc.Column) int {
	return slices.IndexFunc(table.Columns, func(other desc.Column) bool { return !other.Dropped && Same(&other, c) })
}

// Renamed returns the position in b of a column of a whose name b lacks, or -1. Without origins, the columns of one table match by number.
func Renamed(a *desc.Relation, position int, b *desc.Relation) int {
	c := &a.Columns[position]
	k := Find(b, c)
	if k < 0 && a.OID == b.OID && position < len(b.Columns) && !b.Columns[position].Dropped && c.Origin+b.Columns[position].Origin == "" {
		k = position
	}
	if k >= 0 {
		if _, taken := a.Column(b.Columns[k].Name); taken != nil {
			return -1
		}
	}
	return k
}

var layout = regexp.MustCompile(`location:\s*-?\d+|\s`)

// Converted returns the Conversion of a column after an expression, which may be nil, has computed its new values. A plain cast,
// which a merge can repeat, leaves it as it is.
func Converted(previous, column string, using *pg.Node) string {
	operand := using
	if cast := operand.GetTypeCast(); cast != nil {
		operand = cast.Arg
	}
	if names := operand.GetTypeCast().GetTypeName().GetNames(); len(names) > 0 && names[len(names)-1].GetString_().GetSval() == "text" {
		operand = operand.GetTypeCast().Arg
	}
	if fields := operand.GetColumnRef().GetFields(); using == nil || len(fields) > 0 && fields[len(fields)-1].GetString_().GetSval() == column {
		return previous
	}
	return digest(previous + layout.ReplaceAllString(using.String(), ""))
}
