package spill

import (
	"cmp"
	"slices"

	"datapunk/types"
	"datapunk/types/vector"
)

// maxUsed is the number of hash bits available for partitioning. Hash tables use the lower bits.
const maxUsed = 40

// Partitions writes rows to spilled hash partitions, so that equal keys share a partition.
type Partitions struct {
	space   *Space
	kind    Kind
	columns []*types.Type
	used    uint // bits of the hash, from the top, that are equal in all rows
	bits    uint
	file    *File
	writers []*Writer
	rows    [][]int32
	forks   []*Partitions
}

// NewPartitions returns 2^bits empty hash partitions. The parameter used is the number of leading hash bits that
// earlier levels have consumed; the following bits select the partition.
func (s *Space) NewPartitions(k Kind, columns []*types.Type, m *Memory, used, bits uint) (*Partitions, error) {
	p := &Partitions{space: s, kind: k, columns: columns, used: used, bits: bits}
	var err error
	if p.file, err = s.Create(k); err != nil {
		return nil, err
	}
	p.writers, p.rows = make([]*Writer, 1<<bits), make([][]int32, 1<<bits)
	for i := range p.writers {
		p.writers[i] = p.file.NewWriter(columns, m)
	}
	return p, nil
}

// Fork returns a set of partitions to which one parallel worker writes, calling EndMorsel after each morsel of its
// input. p itself must then get no rows. p.Finish combines the rows of all forks in morsel order, which is the order of
// serial execution.
func (p *Partitions) Fork(m *Memory) (*Partitions, error) {
	fork, err := p.space.NewPartitions(p.kind, p.columns, m, p.used, p.bits)
	if err == nil {
		p.forks = append(p.forks, fork)
	}
	return fork, err
}

// EndMorsel flushes the rows added since the last call, and labels their blocks with the given morsel number, so that
// Finish can restore the input order.
func (p *Partitions) EndMorsel(number int) error {
	for _, w := range p.writers {
		if err := w.flush(); err != nil {
			return err
		}
		for i := len(w.run.blocks) - 1; i >= 0 && w.run.blocks[i].morsel == 0; i-- {
			w.run.blocks[i].morsel = int32(number + 1)
		}
	}
	return nil
}

// CanDivide reports whether a partition that has consumed used hash bits can be partitioned again.
func CanDivide(used uint) bool { return used+maxBits <= maxUsed }

// Used returns the number of leading hash bits that all rows of one partition share.
func (p *Partitions) Used() uint { return p.used + p.bits }

// Add appends each selected row to the partition that its hash selects. hashes is indexed by row number.
func (p *Partitions) Add(cols []*vector.Vector, hashes []uint64, sel []int32) error {
	for i := range p.rows {
		p.rows[i] = p.rows[i][:0]
	}
	for _, i := range sel {
		k := hashes[i] << p.used >> (64 - p.bits)
		p.rows[k] = append(p.rows[k], i)
	}
	for k, rows := range p.rows {
		if len(rows) > 0 {
			if err := p.writers[k].Add(cols, rows); err != nil {
				return err
			}
		}
	}
	return nil
}

// Finish ends writing and returns one run for each partition, including empty ones, in order of their hash bits.
func (p *Partitions) Finish() ([]*Run, error) {
	out := make([]*Run, len(p.writers))
	for k, w := range p.writers {
		var err error
		if out[k], err = w.Finish(); err != nil {
			return nil, err
		}
		if len(p.forks) > 0 {
			p.combine(out[k], k)
		}
	}
	return out, nil
}

// combine fills the empty run with the blocks that the parallel workers (see Fork) wrote for one partition, sorted by
// morsel number to restore the input order.
func (p *Partitions) combine(run *Run, partition int) {
	for _, fork := range p.forks {
		piece := fork.writers[partition].run
		run.blocks, run.Bytes, run.pieces = append(run.blocks, piece.blocks...), run.Bytes+piece.Bytes, append(run.pieces, piece)
		piece.blocks = nil
	}
	slices.SortStableFunc(run.blocks, func(a, b block) int { return cmp.Compare(a.morsel, b.morsel) })
	for i := range run.blocks {
		run.blocks[i].first, run.Rows = run.Rows, run.Rows+int64(run.blocks[i].rows)
	}
}

// Size is the bytes written.
func (p *Partitions) Size() int64 {
	size := p.file.Size()
	for _, fork := range p.forks {
		size += fork.Size()
	}
	return size
}

// Remove discards all the rows.
func (p *Partitions) Remove() {
	p.file.remove()
	for _, fork := range p.forks {
		fork.Remove()
	}
}
