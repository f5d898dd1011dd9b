package desc

import (
	"slices"
	"strings"
)

// The storage parameters of compression. The last two list the columns by which compression sorts the rows.
const (
	CompressedParameter = "datapunk.compressed"
	SegmentByParameter  = "datapunk.segmentby"
	OrderByParameter    = "datapunk.orderby"
)

// Compressed reports whether rewrites and bulk loads store a relation's rows, and the entries of its btree indexes, as column segments.
func (r *Relation) Compressed() bool {
	return slices.ContainsFunc(r.Options, func(option string) bool {
		value, ok := strings.CutPrefix(option, CompressedParameter+"=")
		return ok && slices.Contains([]string{"true", "on", "yes", "1"}, strings.ToLower(value))
	})
}
