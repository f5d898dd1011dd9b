package connector

import (
	"datapunk/ingest/record"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

// SchemaReader is a fdw.ChangeSource that tells a pipeline what it needs to create targets for a whole schema.
type SchemaReader interface {
	// ReadSchema returns a Relation for each table of the request.
	ReadSchema(env *function.Env, r fdw.ChangeRequest) ([]Relation, error)
}

// Relation describes the remote relation of a foreign table.
type Relation struct {
	// View means that its rows come from other relations, so that the log has no changes of it.
	View bool
	// Cascades are those of record.Table that refer to a unique key of a table in the request.
	Cascades []ForeignKey
}

// ForeignKey is a cascading key with the columns that it refers to.
type ForeignKey struct {
	record.Cascade
	Parent        int // an index of the request's tables
	ParentColumns []string
}
