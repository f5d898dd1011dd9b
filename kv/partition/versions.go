package partition

import "datapunk/kv"

// StorageVersion returns a timestamp at or after the last applied commit that created or wrote to a storage since the start. It is
// raised before a snapshot can include that commit. Storages may share a counter.
func (s *Set) StorageVersion(id kv.StorageID) kv.Timestamp {
	return kv.Timestamp(s.writes[id%writeCounters].Load())
}

// countBulkWrites raises the versions of the storages that a command may have filled by loads or runs.
func (s *Set) countBulkWrites(c *Command) {
	for _, id := range c.Created {
		s.raiseVersions(id, id, c.TS)
	}
	for _, run := range c.Runs {
		if len(run.Spans) == 0 {
			s.raiseVersions(0, writeCounters, c.TS)
		}
		for _, span := range run.Spans {
			s.raiseVersions(storageOf(span.Start), storageOf(span.End), c.TS)
		}
	}
}

func (s *Set) raiseVersions(first, last kv.StorageID, ts kv.Timestamp) {
	for i := range min(last-first, writeCounters-1) + 1 {
		s.writes[(first+i)%writeCounters].Store(uint64(ts))
	}
}
