// Package spill is the one way in which operators account for memory and spill rows to temporary files.
//
// A Space is the memory budget and the temporary files of one statement, and a Memory is one operator's reservation in
// it. A File holds Runs: sequences of blocks of rows, which may be interleaved. A sort writes a run whenever its memory
// is full, a hashing operator writes one for each hash partition (Partitions), and Rows is a row buffer that overflows
// to disk.
//
//	Directory (node) ◀── Files (session) ◀── Space (statement) ◀── File ◀── Run, Rows
//
// Invariants:
//
//	F1  A file is removed when its last run is released, and at the latest when its Space is closed. Files left by
//	    a crash are removed when the Directory is next opened.
//	F2  A written block never changes. Only Rows reads an unfinished run.
//	F3  Files are read only by the process that wrote them, so their format has no version.
package spill

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/internal/threshold"
)

// Space is the memory budget and the temporary files of one statement. A nil Space has unlimited memory.
type Space struct {
	Memory  *budget.Account // of the statement
	WorkMem int64           // limit of one operator, in bytes
	HashMem int64           // limit of one hashing operator, in bytes
	// Spare is a per-operator memory limit in bytes, higher than WorkMem and HashMem, that applies instead of them
	// while half of the node's memory is free.
	Spare int64
	// Helpers is the maximum number of workers of one operator.
	Helpers int
	// Rows, if not 0, limits the number of rows that an operator holds in memory, so that tests can force spilling. The
	// limit grows by one for every blocksPerRow blocks that the statement writes, so that a large input does not cost a
	// system call for every few rows.
	Rows  int
	Files *Files

	whole *Space // the parent of a metered Space, which owns the files
	meter *Meter

	blocks atomic.Int64 // written so far
	large  atomic.Bool  // an operator has held more than largeBytes

	opened sync.Mutex // several workers of a statement may make files
	open   map[*File]bool
}

const blocksPerRow = 256

func (s *Space) memory(limit int64) *Memory {
	return &Memory{lease: s.Memory.Lease(limit).Spare(s.Spare), rows: s.Rows, statement: cmp.Or(s.whole, s), meter: s.meter}
}

const largeBytes = 512 << 10

// WasLarge reports whether any operator of the statement has held more than largeBytes. If so, the operator tree should
// not be cached for another execution: closed operators may still reference that memory, which is no longer charged to
// any budget.
func (s *Space) WasLarge() bool { return s != nil && s.large.Load() }

// Sorting returns a new memory reservation, limited by work_mem, for an operator that sorts or buffers rows.
func (s *Space) Sorting() *Memory {
	if s == nil {
		return &Memory{}
	}
	return s.memory(s.WorkMem)
}

// Hashing returns a new memory reservation, limited by HashMem, for an operator that builds a hash table.
func (s *Space) Hashing() *Memory {
	if s == nil {
		return &Memory{}
	}
	return s.memory(s.HashMem)
}

// HashingFor returns the memory reservation of a hashing operator, which may run in parallel if many is true. As in
// PostgreSQL, each worker then adds HashMem to the limit.
func (s *Space) HashingFor(many bool) *Memory {
	if s != nil && many {
		return s.memory(s.HashMem * int64(1+s.Helpers))
	}
	return s.Hashing()
}

// Empty reports whether the Space holds no memory and has written no file. It then need not be closed, and may serve another
// statement.
func (s *Space) Empty() bool {
	return len(s.open) == 0 && s.blocks.Load() == 0 && !s.large.Load() && s.Memory.Used() == 0
}

// Close removes the files that are left and gives the memory back.
func (s *Space) Close() {
	if s == nil {
		return
	}
	for _, f := range slices.Collect(maps.Keys(s.open)) {
		f.remove()
	}
	s.Memory.Close()
}

// Memory is the memory reservation of one operator.
type Memory struct {
	lease     budget.Lease
	rows      int
	statement *Space // or nil
	meter     *Meter // or nil
	metered   int64
	peak      int64 // the most bytes in use, not counting those only reserved by Claim
}

// Full reports whether the given rows or bytes exceed the operator's limit.
func (m *Memory) Full(rows int, bytes int64) bool {
	return m.rows > 0 && rows > m.mostRows() || m.lease.Over(bytes)
}

// Claim reports whether an operator may grow to the given rows and bytes. A large increase is reserved until the next
// Hold. Otherwise concurrent operators would count on the same free memory while they allocate, and some would fail
// instead of spilling.
func (m *Memory) Claim(rows int, bytes int64) bool {
	return !m.Full(rows, bytes) && (bytes < m.metered+largeBytes || m.lease.Set(bytes) == nil)
}

// ClaimFree is Claim for an operator that is much slower once it spills. Whatever its limit, it may take half of the free memory.
func (m *Memory) ClaimFree(rows int, bytes int64) bool {
	return m.Claim(rows, bytes) ||
		!m.Full(rows, 0) && m.statement != nil && 2*bytes <= m.statement.Memory.Free()+m.metered && m.lease.Set(bytes) == nil
}

// HoldGrowing sets the bytes in use and reports whether the operator's limit is reached. It serves operators that
// cannot predict when their arrays double, so above largeBytes it reserves twice the bytes in use.
func (m *Memory) HoldGrowing(rows int, bytes int64) (full bool, err error) {
	if full = m.Full(rows, bytes); !full && bytes > largeBytes {
		if full = m.lease.Set(2*bytes) != nil; !full {
			m.count(bytes)
			return false, nil
		}
	}
	return full, m.Hold(bytes)
}

// Unclaim shrinks the reservation to the bytes actually in use, giving up what Claim or HoldGrowing reserved ahead.
func (m *Memory) Unclaim() { _ = m.lease.Set(m.metered) } // it can fail only if Hold already has

func (m *Memory) mostRows() int { return m.rows + int(m.statement.blocks.Load()/blocksPerRow) }

// Chunk returns how many of n rows an operator should add before it checks Full again. That is all of them, unless a
// test has set a row limit (Space.Rows).
func (m *Memory) Chunk(n int) int {
	if m.rows > 0 {
		return min(n, m.mostRows())
	}
	return n
}

// Hold sets the number of bytes in use. An error must fail the statement.
func (m *Memory) Hold(bytes int64) error {
	m.count(bytes)
	err := m.lease.Set(bytes)
	if e, ok := errors.AsType[*budget.Exceeded](err); ok {
		if e.Name != "" {
			return pgerr.Newf(pgerr.ConfigurationLimitExceeded, "%s exceeded", e.Name).WithDetail("Failed on request of size %d, with %d of %d bytes in use.", e.Wanted, e.Used, e.Limit)
		}
		return pgerr.New(pgerr.OutOfMemory, "out of memory").WithDetail("Failed on request of size %d.", e.Wanted)
	}
	return err
}

// Peak is the most bytes that were held.
func (m *Memory) Peak() int64 { return m.peak }

// Close gives the memory back.
func (m *Memory) Close() {
	m.count(0)
	m.lease.Close()
}

func (m *Memory) count(bytes int64) {
	m.meter.add(bytes-m.metered, 0)
	m.metered, m.peak = bytes, max(m.peak, bytes)
	if bytes > largeBytes && m.statement != nil && !m.statement.large.Load() {
		m.statement.large.Store(true)
	}
}

// The size of a block of spilled rows follows the memory limit, because an operator
// buffers one block for each partition that it writes or run that it merges.
const blockShare = 64 // a block takes 1/blockShare of the memory limit

// Block is about how many bytes of rows go into one block.
func (m *Memory) Block() int64 {
	if m.lease.Limit() == 0 {
		return threshold.MaxSpillBlockBytes
	}
	return min(max(m.lease.Limit()/blockShare, threshold.MinSpillBlockBytes), threshold.MaxSpillBlockBytes)
}

// RunBlock returns the approximate block size of a sort's runs, in bytes. It shrinks with the memory limit, so that a
// merge can read more runs at once.
func (m *Memory) RunBlock() int64 {
	if m.lease.Limit() == 0 {
		return threshold.MaxSpillBlockBytes
	}
	return min(max(m.lease.Limit()/(2*maxFan), 4*threshold.MinSpillBlockBytes), m.Block())
}

// These bound the number of runs that a merge reads at once (its fan-in), and the number of hash bits that one level of
// partitioning uses.
const (
	minFan, maxFan   = 6, 256
	minBits, maxBits = 2, 6
	usualBits        = 4
	tinyFan          = 3 // the fan-in when a test sets Space.Rows
)

// Fan returns the maximum fan-in of a merge.
func (m *Memory) Fan() int {
	if m.rows > 0 {
		return tinyFan
	}
	return int(min(max(m.lease.Limit()/(2*m.RunBlock()), minFan), maxFan))
}

// FanFor returns the maximum fan-in of a merge of runs whose largest block has the given size in bytes. Wide rows make
// blocks larger than RunBlock.
func (m *Memory) FanFor(widest int64) int {
	fan := m.Fan()
	for fan > 2 && widest > m.RunBlock() && m.lease.Over(int64(fan)*widest) {
		fan = (fan + 1) / 2
	}
	return fan
}

// Bits returns the number of hash bits by which to partition rows of the given total size, which is 0 if unknown.
func (m *Memory) Bits(bytes int64) uint {
	if m.rows > 0 {
		return minBits
	}
	if bytes == 0 || m.lease.Limit() == 0 {
		return usualBits
	}
	bits := uint(minBits)
	for bits < maxBits && bytes*5/4>>bits > m.lease.Limit() {
		bits++
	}
	return bits
}

// Bits returns the number of hash bits by which to partition an input whose hash table is expected to take the given
// bytes. Since that estimate may be far too low, the result is never below the default for an unknown size.
func (s *Space) Bits(expected float64) uint {
	m := s.Hashing()
	return max(m.Bits(int64(min(expected, 1<<50))), m.Bits(0))
}
