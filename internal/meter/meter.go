// Package meter counts the storage work of a session, for EXPLAIN and pg_stat_statements. docs/guide/slow-queries.md defines the counters.
package meter

import (
	"sync/atomic"
	"time"
)

// Counter is one kind of work.
type Counter int

// The counters.
const (
	Hits  Counter = iota // blocks that were in memory
	Reads                // blocks that were read from files
	ReadNanoseconds
	Writes     // keys that were put or deleted
	WriteBytes // their keys and values
	LoadBytes  // keys and values that bypass the WAL
	TempReadBytes
	TempWriteBytes
	// PlanNanoseconds is the time for planning the client's own statements.
	PlanNanoseconds
	counters
)

// blockSize is PostgreSQL's, by which tools convert blocks to bytes.
const blockSize = 8192

// Blocks converts bytes to blocks, rounding up.
func Blocks(bytes int64) int64 { return (bytes + blockSize - 1) / blockSize }

// Meter is safe for concurrent use. A nil one counts nothing.
type Meter [counters]atomic.Int64

// Add increases a counter.
func (m *Meter) Add(c Counter, n int64) {
	if m != nil && n != 0 {
		m[c].Add(n)
	}
}

// Counts is a reading of a Meter, or the difference of two.
type Counts [counters]int64

// Read returns the totals.
func (m *Meter) Read() Counts { return m.Since(Counts{}) }

// Since returns what was counted after an earlier reading.
func (m *Meter) Since(start Counts) (c Counts) {
	for i := 0; m != nil && i < len(c); i++ {
		c[i] = m[i].Load() - start[i]
	}
	return c
}

// Add adds other to c.
func (c *Counts) Add(other Counts) {
	for i, n := range other {
		c[i] += n
	}
}

// Cover raises each counter to that of other.
func (c *Counts) Cover(other Counts) {
	for i, n := range other {
		c[i] = max(c[i], n)
	}
}

// Usage is storage work in PostgreSQL's terms.
type Usage struct {
	Hit, Read, Dirtied, Written, TempRead, TempWritten int64 // blocks
	WALRecords, WALBytes                               int64
	ReadTime                                           time.Duration
}

// Usage converts the counts.
func (c Counts) Usage() Usage {
	return Usage{Hit: c[Hits], Read: c[Reads], Dirtied: Blocks(c[WriteBytes]), Written: Blocks(c[LoadBytes]),
		TempRead: Blocks(c[TempReadBytes]), TempWritten: Blocks(c[TempWriteBytes]),
		WALRecords: c[Writes], WALBytes: c[WriteBytes], ReadTime: time.Duration(c[ReadNanoseconds])}
}

// Plus returns the sum.
func (u Usage) Plus(v Usage) Usage {
	return Usage{u.Hit + v.Hit, u.Read + v.Read, u.Dirtied + v.Dirtied, u.Written + v.Written, u.TempRead + v.TempRead,
		u.TempWritten + v.TempWritten, u.WALRecords + v.WALRecords, u.WALBytes + v.WALBytes, u.ReadTime + v.ReadTime}
}

// Source is a kv.Session that can count its work.
type Source interface{ SetMeter(*Meter) }
