package connector

import (
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

// MultiStreamer is an optional interface of a fdw.Streamer that can follow several tables of one server with one position.
type MultiStreamer interface {
	// StreamTables is like Stream. The tables begin with that of the request, and record.Table.Index refers to them.
	// The stream fails rather than return the messages of a dependency in an order that could give wrong rows.
	StreamTables(env *function.Env, r fdw.StreamRequest, tables []*fdw.Table, dependencies []Dependency) (fdw.Stream, error)
}

// Dependency is a foreign key with a referential action between the targets of two tables of a stream.
type Dependency struct {
	Name          string
	Parent, Child int // positions among the tables
	// These say which changes of the parent run an action. Any update may, if the referenced columns are not the parent's key.
	OnDelete, OnKeyUpdate, OnAnyUpdate bool
}

// ErrRedundant marks a MultiStreamer's record whose effect another record has. The pipeline counts it as filtered.
var ErrRedundant = pgerr.New(pgerr.DataException, "another message has the same effect")
