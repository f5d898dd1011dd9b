package scan

import (
	"slices"

	"datapunk/executor/hash"
	"datapunk/executor/spill"
	"datapunk/internal/sliceutil"
	"datapunk/internal/threshold"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/types"
	"datapunk/types/vector"
)

// Sorter is the part of sort.Sorter that a Spool needs. That package depends on this one.
type Sorter interface {
	Add(cols []*vector.Vector, sel []int32) error
	Finish() error
	Next(n int) (*vector.Batch, error)
	Close()
}

// spoolFile holds the rows of a Spool that exceeds memory. They are ordered by the hash of their key, which is their last
// column, and then as in the table. A run usually reads one block.
type spoolFile struct {
	rows   *spill.Rows
	cursor *spill.Cursor
	fences []int64 // the hash of each threshold.SpoolIndexRows-th row

	wanted int64 // the hash of the current run
	at     int   // the next row to look at
}

// maxFileRow is the average width above which rows are not written to a file. Each run would read a block of them,
// and not only its matches.
const maxFileRow = 2 << 10

// writeFile sets s.file to the rows of a scan, and reports whether the rows are narrow, and all their keys could be computed.
func (s *Spool) writeFile(all *plan.Scan, hasher *hash.Table, keys []*eval.Eval) (bool, error) {
	columns := sliceutil.Map(all.Out, func(c plan.Column) *types.Type { return c.T })
	width := len(columns)
	columns = append(columns, types.Int8, types.Int8)
	sorter := s.NewSorter(columns)
	defer sorter.Close()
	var hashes, positions vector.Vector
	var count, size int64
	complete, err := s.scanAll(all, keys, func(b *vector.Batch, keys []*vector.Vector, sel []int32) (bool, error) {
		for _, v := range b.Cols[:width] {
			if v.Phys() == types.Bytes {
				size += textBytes(v, sel)
			}
		}
		if size > maxFileRow*max(count+int64(len(sel)), threshold.SpoolIndexRows) {
			return false, nil
		}
		hashes.Init(types.Int8, b.N)
		positions.Init(types.Int8, b.N)
		computed := hasher.Hash(keys, b.N, sel)
		for _, i := range sel {
			vector.Of[int64](&hashes)[i], vector.Of[int64](&positions)[i] = int64(computed[i]), count
			count++
		}
		return true, sorter.Add(append(b.Cols[:width:width], &hashes, &positions), sel)
	})
	if !complete {
		return false, err
	}
	if err := sorter.Finish(); err != nil {
		return false, err
	}
	f := &spoolFile{rows: s.env.Space.NewRows(spill.Kept, columns[:width+1])}
	s.file, f.cursor = f, f.rows.Cursor()
	for {
		b, err := sorter.Next(vector.Size)
		if err != nil {
			return false, err
		} else if b == nil {
			return true, f.rows.Finish()
		}
		sel := b.Selection(nil)
		for k := len(f.fences)*threshold.SpoolIndexRows - f.rows.Len(); k < len(sel); k += threshold.SpoolIndexRows {
			f.fences = append(f.fences, vector.Of[int64](b.Cols[width])[sel[k]])
		}
		if err := f.rows.Add(b.Cols[:width+1], sel); err != nil {
			return false, err
		}
		if err := s.env.Interrupt(); err != nil {
			return false, err
		}
	}
}

// textBytes returns the total length of the selected values.
func textBytes(v *vector.Vector, sel []int32) (size int64) {
	for _, i := range sel {
		if !v.Null(int(i)) {
			size += int64(v.Len(int(i)))
		}
	}
	return size
}

// seek starts a run over the rows with a hash.
func (f *spoolFile) seek(hash int64) {
	fence, _ := slices.BinarySearch(f.fences, hash)
	f.wanted, f.at = hash, max(fence-1, 0)*threshold.SpoolIndexRows
}

// next returns a block, and appends the positions of up to budget further rows of the run in it. The block is nil at the end.
func (f *spoolFile) next(matches []int32, budget int) (*vector.Batch, []int32, error) {
	if f.at >= f.rows.Len() {
		return nil, matches, nil
	}
	from, err := f.cursor.At(f.at)
	if err != nil {
		return nil, matches, err
	}
	block := f.cursor.Block
	hashes := vector.Of[int64](block.Cols[len(block.Cols)-1])[:block.N]
	skipped, _ := slices.BinarySearch(hashes[from:], f.wanted)
	i := from + skipped
	for ; i < len(hashes) && hashes[i] == f.wanted && len(matches) < budget; i++ {
		matches = append(matches, int32(i))
	}
	if f.at += i - from; i < len(hashes) && hashes[i] != f.wanted {
		f.at = f.rows.Len()
	}
	return block, matches, nil
}
