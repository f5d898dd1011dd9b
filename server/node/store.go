package node

import (
	"strconv"

	"datapunk/index/column"
	"datapunk/kv/store"
	"datapunk/kv/txn"
	"datapunk/server/config"
)

// storeOptions are the store's part of a node's options.
func storeOptions(o config.Options, fatal func(error), logger store.Logger) txn.Options {
	m := memoryOf(o)
	if o.Cache > 0 {
		m.Blocks = o.Cache
	}
	prepared, _ := strconv.Atoi(o.Settings["max_prepared_transactions"])
	return txn.Options{MaxPrepared: prepared, Dir: o.Data, FS: o.FS, Clock: o.Clock,
		CacheBytes: m.Blocks, RowCacheBytes: m.Rows, MemtableBytes: uint64(m.Memtable),
		MaxBuffer: int(m.Buffer), SortBytes: int(m.Sorting), OnFatal: fatal, Logger: logger, Decoder: new(column.Decoder)}
}
