package replication

import (
	"context"
	"fmt"

	"datapunk/kv"
)

// Monitors read PostgreSQL's control file through functions. There is no such file here. Positions and counters are the node's
// own, and sizes are those of a usual PostgreSQL 15.

const (
	walFileBytes                   = 16 << 20
	controlVersion, catalogVersion = 1300, 202209061
	// timeline is constant, since positions continue when the leader changes.
	timeline = 1
)

// walFile returns PostgreSQL's WAL segment name for an LSN.
func walFile(at kv.Position) string {
	file := (uint64(at) - 1) / walFileBytes
	return fmt.Sprintf("%08X%08X%08X", timeline, uint32(file>>8), file&0xff)
}

// control returns the row of a pg_control_* function. It reports everything durable as checkpointed, and the next OID as null.
func (b *Backend) control(ctx context.Context, function string, durable kv.Position) ([][]any, error) {
	switch function {
	case "pg_control_init":
		const alignment, block, blocksPerFile, name, indexColumns, toastChunk, objectChunk = 8, 8192, 131072, 64, 32, 1996, 2048
		return oneRow(alignment, block, blocksPerFile, block, walFileBytes, name, indexColumns, toastChunk, objectChunk, true, 0), nil
	case "pg_control_recovery":
		if b.node.Follows() {
			return oneRow(int64(durable), timeline, int64(0), int64(0), false), nil
		}
		return oneRow(int64(0), 0, int64(0), int64(0), false), nil
	case "pg_control_checkpoint":
		next := uint64(b.node.DB.NextXID())
		oldest := int64(uint32(next)) // transaction IDs never need freezing
		return oneRow(int64(durable), int64(durable), walFile(durable), timeline, timeline, true, fmt.Sprintf("%d:%d", next>>32, uint32(next)), nil,
			1, 0, oldest, 1, 0, 1, 1, 0, 0, int64(b.node.Now())), nil
	}
	id, err := b.node.SystemID(ctx)
	return oneRow(controlVersion, catalogVersion, int64(id), int64(b.node.Start)), err
}
