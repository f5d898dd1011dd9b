package connector

import (
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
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
	// Name is its remote name, and State its definition as a Migrator has it.
	Name, State string
	// Obstacle says why its changes cannot be followed, or is nil. Missing means that this is because it does not exist.
	Obstacle *pgerr.Error
	Missing  bool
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
