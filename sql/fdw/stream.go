package fdw

import (
	"context"

	"datapunk/ingest/record"
	"datapunk/sql/function"
	"datapunk/types"
)

// Streamer is an optional interface of a Wrapper whose tables can be the source of a pipeline.
type Streamer interface {
	// Stream starts to follow a table. env is valid only during the call, and the stream outlives the transaction.
	Stream(env *function.Env, r StreamRequest) (Stream, error)
	// DropStream removes what the source keeps for a consumer, such as a replication slot. It succeeds if there is nothing.
	DropStream(env *function.Env, r StreamRequest) error
}

// StreamRequest describes a stream.
type StreamRequest struct {
	Table *Table
	User  types.OID // whose user mapping applies
	// Consumer is a globally unique and stable name of at most 23 lower-case letters and digits.
	Consumer string
	// Position is that of the last committed batch, or empty for the beginning. If the source no longer has what follows it, the
	// stream must fail rather than skip.
	Position string
}

// Stream is an endless sequence of records. Its methods are not called concurrently, and after an error only Close is.
type Stream interface {
	// Next returns at most about max records and 16 MB. It waits about a second for the first, and returns an empty batch if none
	// comes. It fails if the source stops answering. What it reads ahead is bounded.
	Next(ctx context.Context, max int) (StreamBatch, error)
	// Ack reports that all batches so far are committed. It may be lost in a crash, so the position alone must prevent duplicates.
	Ack(ctx context.Context, position string) error
	Close()
}

// Prefetcher is an optional interface of a Stream. A pipeline loads the batches that are ready in one transaction.
type Prefetcher interface {
	// Ready reports whether Next would return records without waiting or failing. It may itself wait for a moment.
	Ready() bool
}

// StreamBatch is the result of Stream.Next.
type StreamBatch struct {
	// Records name their fields as the foreign table names its columns. Further fields are new columns of the source.
	Records []record.Record
	// Position is where to resume after this batch, as text that a user can read and give for a replay. It is empty if the stream
	// cannot resume here, as within a source's transaction or snapshot: the pipeline then keeps its own transaction open.
	Position string
	// Lag is how much the source has beyond this batch, in LagUnit, such as "records" or "bytes". Without a unit it is unknown.
	Lag     int64
	LagUnit string
	// States has the new ChangeTable.State of some tables, by index. They commit with the next position.
	States map[int]string
	// LogState, if not empty, is the new LogState.State. It commits with the batch's position.
	LogState string
	// End reports that ChangeRequest.Until is reached. The batch has that position, or an equivalent one.
	End bool
}
