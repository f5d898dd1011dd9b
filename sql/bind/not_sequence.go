package bind

import (
	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
)

// NotSequence returns the error for using rel as a sequence.
func NotSequence(rel *desc.Relation, level compat.Level) error {
	if !compat.SequenceKindError.In(level) {
		return pgerr.Newf(pgerr.WrongObjectType, `"%s" is not a sequence`, rel.Name)
	}
	kind := RelKindPlurals[rel.Kind]
	if rel.Partition != nil {
		kind = "partitioned " + kind
	}
	return pgerr.Newf(pgerr.WrongObjectType, `cannot open relation "%s"`, rel.Name).
		WithDetail("This operation is not supported for %s.", kind)
}
