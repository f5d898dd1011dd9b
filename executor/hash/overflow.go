package hash

import (
	"slices"

	"datapunk/executor/spill"
	"datapunk/types"
	"datapunk/types/vector"
)

// Overflow takes the rows that a full table has no place for, and gives them back
// partition by partition, each to be put into a table of its own: DISTINCT, set
// operations and aggregation.
//
//	table full ──▶ Put … Put ──▶ Next (partition) ──▶ Read … Read ──▶ table full again?
//	                               ▲                       │
//	                               └───────────────────────┘
//
// Several goroutines have an Overflow each. Absorb puts what they wrote together, and Leave and Resume deal it out again.
//
// Invariant: the keys of a row put here are not in the table, and never will be; so
// nothing that a table gives is given again by a later one.
type Overflow struct {
	space    *spill.Space
	kind     spill.Kind
	memory   *spill.Memory
	columns  []*types.Type
	bits     uint                // by which the input is divided
	to       *spill.Partitions   // being written
	absorbed []*spill.Partitions // that others have written
	waiting  []Portion           // the next one last
	now      Portion
	unread   []*spill.Run // of now
	reader   *spill.Reader
	rows     int64
	batches  int
	disk     int64
	helped   int64 // memory that others held
}

// Portion is the rows on disk whose hashes begin with the same bits.
type Portion struct {
	Number int // those bits, of a portion of the input
	runs   []*spill.Run
	used   uint // how many they are
}

// Release forgets the rows.
func (p Portion) Release() {
	for _, r := range p.runs {
		r.Release()
	}
}

// size is how many rows it has, and about their bytes.
func (p Portion) size() (rows, bytes int64) {
	for _, r := range p.runs {
		rows, bytes = rows+r.Rows, bytes+r.Bytes
	}
	return rows, bytes
}

// NewOverflow makes one for rows of the given types. A table of the whole input is expected to take so many bytes.
func NewOverflow(space *spill.Space, kind spill.Kind, memory *spill.Memory, columns []*types.Type, expected float64) *Overflow {
	return &Overflow{space: space, kind: kind, memory: memory, columns: columns, bits: space.Bits(expected), batches: 1}
}

// Possible tells whether the rows being read may be divided further. Where not, the
// table must take them all.
func (o *Overflow) Possible() bool { return o.space != nil && spill.CanDivide(o.now.used) }

// Reading tells whether rows come from a partition, not from the input.
func (o *Overflow) Reading() bool { return o.now.used > 0 }

// Empty tells whether all rows had a place so far.
func (o *Overflow) Empty() bool {
	return o.to == nil && len(o.absorbed) == 0 && !o.Reading() && len(o.waiting) == 0
}

// Rows is how many were put here.
func (o *Overflow) Rows() int64 { return o.rows }

// Put copies rows; hashes are by row.
func (o *Overflow) Put(cols []*vector.Vector, hashes []uint64, sel []int32) error {
	if len(sel) == 0 {
		return nil
	}
	if o.to == nil {
		bits := o.bits
		if o.Reading() {
			_, bytes := o.now.size()
			bits = o.memory.Bits(bytes)
		}
		var err error
		if o.to, err = o.space.NewPartitions(o.kind, o.columns, o.memory, o.now.used, bits); err != nil {
			return err
		}
	}
	o.rows += int64(len(sel))
	return o.to.Add(cols, hashes, sel)
}

// Absorb takes over what another has of the same input, and with the same expectation. Those rows are read after its own.
func (o *Overflow) Absorb(other *Overflow) {
	if other.to != nil {
		o.absorbed, o.rows, other.to = append(o.absorbed, other.to), o.rows+other.rows, nil
	}
}

// Deal lists the rows of a table by the portions of the input that they belong to.
func (o *Overflow) Deal(t *Table) [][]int32 {
	rows := make([][]int32, 1<<o.bits)
	for row, h := range t.Hashes() {
		rows[h>>(64-o.bits)] = append(rows[h>>(64-o.bits)], int32(row))
	}
	return rows
}

// Leave ends the writing and gives the portions away, empty ones too. Who takes them releases them.
func (o *Overflow) Leave() (list []Portion, err error) {
	if o.to != nil {
		o.absorbed, o.to = slices.Insert(o.absorbed, 0, o.to), nil
	}
	for _, written := range o.absorbed {
		runs, err := written.Finish()
		if err != nil {
			return nil, err
		}
		if o.disk += written.Size(); list == nil {
			list = make([]Portion, len(runs))
		}
		for k, r := range runs {
			list[k] = Portion{Number: k, runs: append(list[k].runs, r), used: written.Used()}
		}
	}
	o.absorbed = nil
	for _, p := range list {
		if rows, _ := p.size(); rows > 0 {
			o.batches++
		}
	}
	return list, nil
}

// Resume makes a portion that another has left the next one.
func (o *Overflow) Resume(p Portion) { o.waiting = append(o.waiting, p) }

// Next goes to the next partition, false if there is none: the table must be emptied.
func (o *Overflow) Next() (bool, error) {
	list, err := o.Leave()
	if err != nil {
		return false, err
	}
	for _, p := range slices.Backward(list) {
		if rows, _ := p.size(); rows == 0 {
			p.Release()
		} else {
			o.Resume(p)
		}
	}
	o.now.Release()
	o.now, o.unread, o.reader = Portion{}, nil, nil
	last := len(o.waiting) - 1
	if last < 0 {
		return false, nil
	}
	o.now, o.waiting = o.waiting[last], o.waiting[:last]
	o.unread = o.now.runs
	return true, nil
}

// Read gives the next rows of the partition, nil at its end.
func (o *Overflow) Read() (*vector.Batch, error) {
	for ; len(o.unread) > 0; o.unread, o.reader = o.unread[1:], nil {
		if o.reader == nil {
			o.reader = o.unread[0].NewReader()
		}
		if b, err := o.reader.Next(); b != nil || err != nil {
			return b, err
		}
	}
	return nil, nil
}

// Count adds what a helper needed to what this one did.
func (o *Overflow) Count(helper *Overflow) {
	o.batches, o.disk, o.helped = o.batches+helper.batches-1, o.disk+helper.disk, o.helped+helper.memory.Peak()
}

// Batches is how many times a table was filled.
func (o *Overflow) Batches() int { return o.batches }

// Disk is the bytes written.
func (o *Overflow) Disk() int64 { return o.disk }

// Helped is the memory that helpers held.
func (o *Overflow) Helped() int64 { return o.helped }

// Close forgets the rows.
func (o *Overflow) Close() {
	if o.to != nil {
		o.to.Remove()
	}
	for _, written := range o.absorbed {
		written.Remove()
	}
	for _, p := range append(o.waiting, o.now) {
		p.Release()
	}
	o.to, o.absorbed, o.now, o.waiting, o.unread, o.reader = nil, nil, Portion{}, nil, nil, nil
}

// Missing splits sel by what Lookup found: the rows whose keys are not there.
func Missing(found []int32, sel []int32, out []int32) []int32 {
	for k, row := range found {
		if row < 0 {
			out = append(out, sel[k])
		}
	}
	return out
}
