package commit

import (
	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/rangecache"
)

// RangeCacheShare is the capacity of the row cache, relative to that of the range cache.
const RangeCacheShare = 4

// Configure changes the options of the row cache, and the capacity of the range cache with it. Calls must not overlap.
func (c RowCache) Configure(o mvcc.CacheOptions) {
	c.pipeline.Ranges.SetCapacity(o.Capacity / RangeCacheShare)
	c.Cache.Configure(o)
}

// CachesRange reports whether a span may be read through the range cache.
func (s *Pipeline) CachesRange(span kv.Span) bool {
	return rangecache.Supports(&s.Reader, span) && !s.uncommitted.has(span.Start)
}

// updateRanges applies a written command to the range cache. It must precede countWrites, since a reader takes the
// cache's answer to be as new as the storage's last commit. The caller holds the commit mutex.
func (s *Pipeline) updateRanges(c *Command) {
	for i := range c.Installs {
		if in := &c.Installs[i]; in.Large {
			s.Ranges.Put(in.Key, nil, 0)
		} else {
			s.Ranges.Put(in.Key, &in.Version, c.Safe)
		}
	}
	c.eachBulkWrite(s.Ranges.Forget)
}
