package budget

// Usage is what a run of an operator needed, as EXPLAIN ANALYZE shows it.
type Usage struct {
	Kind    Kind
	Method  string // of a sort
	Memory  int64  // bytes, at their peak
	Disk    int64  // bytes of temporary files, 0: nothing was spilled
	Buckets int    // of a hash table
	Batches int    // into which its rows were divided, 1: none were spilled
	Rows    Counts // of a MERGE: inserted, updated, deleted, and neither; of a Memo: runs by what came of them; of Segments
}

// Counts are some numbers of rows or runs.
type Counts [5]int64

// Runs of a Memo.
const (
	Hits      = iota // the rows were there
	Misses           // they were not
	Evictions        // they were forgotten
	Overflows        // they were too many to be remembered
)

// What a scan of Segments has met. All its runs count together.
const (
	Read      = iota // segments of which rows were read
	Pruned           // segments in which no row could meet the conditions
	Passed           // rows that were not looked at for that reason, of other segments too
	Changed          // rows that no segment has
	Bitmapped        // segments whose rows were chosen by bitmaps
)

// Kind is which sort of operator a Usage speaks of.
type Kind uint8

// The kinds.
const (
	None Kind = iota
	Sort
	HashJoin
	HashGroup
	Merge
	Memo
	Segments
)

// With is what two operators of one node have needed: the greater of their memories, and all their segments.
func (u Usage) With(other Usage) Usage {
	switch {
	case u.Kind == Segments:
		for i, n := range other.Rows {
			u.Rows[i] += n
		}
		return u
	case other.Memory+other.Disk >= u.Memory+u.Disk:
		return other
	}
	return u
}
