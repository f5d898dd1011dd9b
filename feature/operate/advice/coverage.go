package advice

import (
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog/desc"
)

func sameKey(a, b desc.IndexKey) bool {
	return a.Column == b.Column && a.Expr == b.Expr && a.Collation == b.Collation && a.OpClass == b.OpClass && a.OpClassName == b.OpClassName &&
		a.Desc == b.Desc && a.NullsFirst == b.NullsFirst && slices.Equal(a.ClassOptions, b.ClassOptions)
}

// covers reports whether an index answers every query that another does, and enforces its uniqueness.
func covers(wide, narrow *desc.Relation) bool {
	w, n := wide.Index, narrow.Index
	if w.Method != n.Method || w.Predicate != n.Predicate || len(w.Keys) < len(n.Keys) || !slices.EqualFunc(w.Keys[:len(n.Keys)], n.Keys, sameKey) {
		return false
	}
	sameKeys := len(w.Keys) == len(n.Keys)
	if w.Method != "btree" && !(sameKeys && slices.Equal(wide.Options, narrow.Options)) {
		return false
	}
	if n.Unique && !(sameKeys && w.Unique && w.Immediate && (w.NullsEqual || !n.NullsEqual)) {
		return false
	}
	return !slices.ContainsFunc(n.Include, func(column int16) bool { return !slices.Contains(w.Include, column) && !hasKey(w.Keys, column) })
}

func hasKey(keys []desc.IndexKey, column int16) bool {
	return slices.ContainsFunc(keys, func(k desc.IndexKey) bool { return k.Column == column })
}

// supports reports whether an index finds the rows that reference a key: it begins with the foreign key's columns in any order, or is
// unique on some of them. It ignores the predicate.
func supports(index *desc.IndexDef, fk *desc.ForeignKey) bool {
	if len(index.Keys) < len(fk.Columns) {
		return index.Unique && !slices.ContainsFunc(index.Keys, func(k desc.IndexKey) bool { return !slices.Contains(fk.Columns, k.Column) })
	}
	return !slices.ContainsFunc(fk.Columns, func(column int16) bool { return !hasKey(index.Keys[:len(fk.Columns)], column) })
}

// hasAllReferences reports whether an index's predicate leaves out only rows in which the foreign key is null.
func hasAllReferences(index *desc.IndexDef, fk *desc.ForeignKey) bool {
	for conjunct := range strings.SplitSeq(index.Predicate, " AND ") {
		notNull := func(column int16) bool {
			return strings.Trim(conjunct, "()") == fmt.Sprintf(`"@c%d" IS NOT NULL`, column)
		}
		if conjunct != "" && !slices.ContainsFunc(fk.Columns, notNull) {
			return false
		}
	}
	return true
}
