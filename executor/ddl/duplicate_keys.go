package ddl

import (
	"reflect"
	"slices"

	"datapunk/internal/sliceutil"
	"datapunk/sql/logical"
)

// mergeDuplicateKeys keeps one of several constraints that would have equal indexes: the primary key, or else the
// first. An unnamed one takes the name of a duplicate.
func mergeDuplicateKeys(list []logical.Constraint) []logical.Constraint {
	var keys, out []logical.Constraint
	keys = sliceutil.Filter(list, func(c logical.Constraint) bool { return c.Kind == 'p' })
	for _, c := range list {
		switch c.Kind {
		case 'u', 'x':
			same := func(k logical.Constraint) bool { return sameConstraintIndex(&k, &c) }
			if at := slices.IndexFunc(keys, same); at >= 0 {
				if keys[at].Name == "" {
					keys[at].Name = c.Name
				}
				continue
			}
			keys = append(keys, c)
		case 'p':
		default:
			out = append(out, c)
		}
	}
	return append(keys, out...)
}

// sameConstraintIndex reports whether two constraints would have equal indexes, ignoring storage parameters.
func sameConstraintIndex(a, b *logical.Constraint) bool {
	if a.Position == 0 || b.Position == 0 { // copied by LIKE
		return false
	}
	if (a.Kind == 'x') != (b.Kind == 'x') || a.Index != 0 || b.Index != 0 || a.Part != b.Part || a.Deferrable != b.Deferrable || a.Deferred != b.Deferred || a.NullsEqual != b.NullsEqual {
		return false
	}
	return slices.Equal(a.Columns, b.Columns) && slices.Equal(a.Include, b.Include) && slices.Equal(a.Operators, b.Operators) && reflect.DeepEqual(a.Excludes, b.Excludes)
}
