package connector

import (
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

// MultiStreamer is an optional interface of a fdw.Streamer that can follow several tables of one server with one position.
type MultiStreamer interface {
	// StreamTables is like Stream. The tables begin with that of the request, and record.Table.Index refers to them.
	StreamTables(env *function.Env, r fdw.StreamRequest, tables []*fdw.Table) (fdw.Stream, error)
}

// ErrRedundant marks a MultiStreamer's record whose effect another record has. The pipeline counts it as filtered.
var ErrRedundant = pgerr.New(pgerr.DataException, "another message has the same effect")
