package backfill

import (
	"runtime"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/executor/table"
	"datapunk/index/inverted"
	"datapunk/index/ranked"
	"datapunk/internal/setting"
	"datapunk/internal/threshold"
	"datapunk/kv"
)

// RankedEnv returns the settings, memory budget and number of workers for building a ranked index, such as HNSW or
// BM25, or for merging its pending entries.
func (x *Runner) RankedEnv() *ranked.Env {
	const leastMemory = 16 << 20
	workers := 1 + int(setting.MaxParallelMaintenanceWorkers.In(x.Env.Settings))
	return &ranked.Env{Context: x.Context, Setting: x.Env.Settings.Setting, Functions: x.Env, Txn: x.Txn,
		Memory: max(x.MemoryLimit/3, leastMemory), Workers: min(workers, runtime.GOMAXPROCS(0))}
}

// newLoad returns the load of an empty index.
func (x *Runner) newLoad(t *table.Table, index *table.Index) (kv.Load, error) {
	if index.Ranked != nil {
		return index.Ranked.Build(x.RankedEnv(), x.Txn)
	}
	return t.NewIndexLoad(x.Txn, index, x.compresses(t.Desc)), nil
}

// ValidateRanked lets the access method of a ranked index, such as HNSW or BM25, check the index's definition. It also
// records in rel a dependency on the text search configuration that the index uses. It ignores other indexes.
func (x *Runner) ValidateRanked(rel *desc.Relation, creating bool) error {
	index, err := table.OpenRanked(rel, x.Writer.Snapshot())
	if index == nil {
		return err
	}
	env := x.RankedEnv()
	env.Creating = creating
	structure, err := index.Structure(env)
	if text, ok := structure.(ranked.TextStructure); ok && err == nil {
		rel.Depends = slices.DeleteFunc(rel.Depends, func(n desc.Need) bool { return n.On.Class == desc.ClassTSConfig })
		if oid := text.Configuration(); oid >= desc.FirstUser {
			rel.Depends = append(rel.Depends, desc.Need{On: desc.ID{Class: desc.ClassTSConfig, OID: oid}})
		}
	}
	return err
}

// MergePending moves the entries that writers have added to the pending list of a ranked index, such as HNSW or BM25,
// into the index proper. It makes one pass, in transactions of a second session, and returns the number of entries.
func (x *Runner) MergePending(index *ranked.Index, session kv.Session) (total int, err error) {
	for from := []byte{}; from != nil && err == nil; {
		var merged int
		tx := session.Begin(kv.TxnOptions{Durability: kv.Async, Local: x.Txn.Options().Local})
		if merged, from, err = index.Merge(x.RankedEnv(), tx, from, threshold.RankedBuildRows, kv.Wait{Timeout: x.LockTimeout}); err == nil {
			_, err = tx.Commit(x.Context)
		}
		tx.Rollback()
		total += merged
	}
	return total, err
}

// mergeLists merges the pending entries of a GIN index with posting lists, in a second session. It ignores other indexes.
func (x *Runner) mergeLists(index *table.Index, session kv.Session) error {
	if index.Lists == nil {
		return nil
	}
	return index.Lists.Merge(x.Context, session, new(inverted.Pass), nil)
}
