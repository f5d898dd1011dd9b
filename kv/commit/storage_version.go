package commit

import (
	"datapunk/kv"
)

// StorageVersion returns a timestamp that changes whenever a storage does. It is at or after the last applied commit
// that created, dropped or wrote to the storage since the store was opened, and is raised before a snapshot can include
// that commit. Storages may share a counter, so it can also change for other reasons.
func (s *Pipeline) StorageVersion(id kv.StorageID) kv.Timestamp {
	return kv.Timestamp(s.writes[id%writeCounters].Load())
}

// countBulkWrites raises StorageVersion for the changes that a command does not list key by key.
func (s *Pipeline) countBulkWrites(c *Command) {
	c.eachBulkWrite(func(first, last kv.StorageID) { s.raiseVersions(first, last, c.TS) })
}

// eachBulkWrite calls fn for the ranges of storages that a command drops, creates (and may have bulk loaded), or has spilled
// writes to.
func (c *Command) eachBulkWrite(fn func(first, last kv.StorageID)) {
	for _, id := range c.Created {
		fn(id, id)
	}
	for _, id := range c.Dropped {
		fn(id, id)
	}
	for _, run := range c.Runs {
		if len(run.Spans) == 0 {
			fn(0, ^kv.StorageID(0))
		}
		for _, span := range run.Spans {
			fn(kv.StorageOf(span.Start), kv.StorageOf(span.End))
		}
	}
}

func (s *Pipeline) raiseVersions(first, last kv.StorageID, ts kv.Timestamp) {
	for i := range min(last-first, writeCounters-1) + 1 {
		s.raiseVersion(first+i, ts)
	}
}

// raiseVersion records that the commit at ts, which was just applied, has changed a storage. The caller holds the
// commit mutex.
func (s *Pipeline) raiseVersion(id kv.StorageID, ts kv.Timestamp) {
	s.writes[id%writeCounters].Store(uint64(ts))
	s.guarded.writtenAt[id%writeCounters], _ = s.Stream.Ends()
}

// Interval is a closed range of committed positions in a cluster's commit stream. Unlike timestamps, positions mean the
// same on all nodes, so nodes can compare by them which state of a storage they have.
type Interval struct{ From, To kv.Position }

// Empty reports whether the interval has no position. The zero value is empty.
func (i Interval) Empty() bool { return i.To == 0 || i.From > i.To }

// Intersect returns the positions that are in both intervals.
func (i Interval) Intersect(other Interval) Interval {
	return Interval{max(i.From, other.From), min(i.To, other.To)}
}

// Validity returns the greatest StorageVersion of the storages, and the range of commit stream positions over which
// they have had their current contents. The range is empty outside a cluster, and while their last write is not
// replicated and so could still be rolled back.
func (s *Pipeline) Validity(storages ...kv.StorageID) (version kv.Timestamp, valid Interval) {
	s.mu.Lock()
	defer s.mu.Unlock()
	valid.From = s.openedEnd
	for _, id := range storages {
		version, valid.From = max(version, s.StorageVersion(id)), max(valid.From, s.guarded.writtenAt[id%writeCounters])
	}
	if written, durable := s.Stream.Ends(); s.member.recording {
		valid.To = durable
	} else if s.Following() {
		valid.To = written
	}
	return version, valid
}

// ValidityAt returns the range of stream positions over which a storage has had the contents that a snapshot sees. The
// range is empty if the storage may have changed since the snapshot.
func (s *Pipeline) ValidityAt(id kv.StorageID, snapshot kv.Timestamp) Interval {
	if version, valid := s.Validity(id); max(version, s.openedAt) <= snapshot {
		return valid
	}
	return Interval{}
}
