package spill

import (
	"sort"
	"unsafe"

	"datapunk/internal/threshold"
	"datapunk/types"
	"datapunk/types/vector"
)

// Run is a finished sequence of rows in a file.
type Run struct {
	Rows  int64
	Bytes int64 // approximate size of the rows in memory
	// Widest is the size in bytes of the run's largest block, and so the memory that a reader of the run needs.
	Widest int64

	file   *File
	types  []*types.Type
	blocks []block
	pieces []*Run // parallel workers' runs, which keep the files of some blocks open
}

type block struct {
	file   *File
	at     int64
	first  int64 // number of its first row
	size   int32
	rows   int32
	morsel int32 // 1-based number of the morsel, if a parallel worker wrote the block
}

// Release discards the rows.
func (r *Run) Release() {
	if r.file != nil {
		r.file.release()
		r.file = nil
	}
	for _, piece := range r.pieces {
		piece.Release()
	}
}

// Writer writes a Run to a temporary file. It buffers rows, and encodes them one block at a time.
type Writer struct {
	Fences []uint64 // of an indexed run: the first value of each block

	run *Run
	*unwritten
	target int64
	rows   int // maximum number of rows in a block
	buf    *[]byte
}

// unwritten holds the rows that a Writer has buffered for its next block.
type unwritten struct {
	batch *vector.Batch
	texts []encodedText // by column: string values, encoded here instead of stored in batch
	large int64         // bytes of the values that lie outside the block
	// readable keeps string values in batch too until the block is written, rather than encoding them at once, so that
	// a Cursor can read rows that are still buffered.
	readable bool
}

// NewWriter begins a run of rows of the given types.
func (f *File) NewWriter(columns []*types.Type, m *Memory) *Writer {
	f.runs.Add(1)
	return &Writer{run: &Run{file: f, types: columns}, unwritten: &unwritten{batch: vector.NewBatch(columns, 1), texts: make([]encodedText, len(columns))},
		target: m.Block(), rows: m.Chunk(vector.Size), buf: &f.buf}
}

// NewRunWriter begins a run of a sort. Its blocks may be smaller than usual, so that a merge can read many runs at
// once.
func (f *File) NewRunWriter(columns []*types.Type, m *Memory) *Writer {
	w := f.NewWriter(columns, m)
	w.target = m.RunBlock()
	return w
}

// NewIndexedWriter begins a run that is read at random by its first column, an unsigned number by which it is sorted.
// Its blocks are small, and Fences tells which to read.
func (f *File) NewIndexedWriter(columns []*types.Type, m *Memory) *Writer {
	w := f.NewWriter(columns, m)
	w.target, w.Fences = threshold.IndexedSpillBlockBytes, []uint64{}
	return w
}

// Add appends the selected rows to the run, and writes each block to the file as it fills.
func (w *Writer) Add(cols []*vector.Vector, sel []int32) error {
	for len(sel) > 0 {
		if w.Fences != nil && w.batch.N == 0 {
			w.Fences = append(w.Fences, vector.Of[uint64](cols[0])[sel[0]])
		}
		n := vector.Within(int(w.target), cols[:len(w.batch.Cols)], sel[:min(len(sel), w.rows-w.batch.N)])
		for k, v := range w.batch.Cols {
			if v.Phys() != types.Bytes || w.readable {
				v.Grow(w.batch.N + n)
				v.Gather(w.batch.N, cols[k], sel[:n])
			} else if err := w.addText(k, cols[k], sel[:n]); err != nil {
				return err
			}
		}
		w.batch.N, sel = w.batch.N+n, sel[n:]
		if w.batch.N >= w.rows || w.filled() >= w.target {
			if err := w.flush(); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *Writer) addText(column int, v *vector.Vector, sel []int32) error {
	large, err := w.texts[column].add(w.run.file, v, sel, &w.batch.Cols[column].Nulls)
	w.large += large
	return err
}

// filled returns the approximate bytes that the buffered rows will occupy in memory when they are read back.
func (w *Writer) filled() int64 {
	n := Filled(w.batch) + w.large
	for k := range w.texts {
		n += int64(len(w.texts[k].data))
	}
	return n
}

func (w *Writer) flush() error {
	b := w.batch
	if b.N == 0 {
		return nil
	}
	filled := w.filled()
	for k, v := range b.Cols {
		if w.readable && v.Phys() == types.Bytes {
			if err := w.addText(k, v, vector.Sequence(nil, b.N)); err != nil {
				return err
			}
		}
	}
	*w.buf = encode((*w.buf)[:0], b, w.texts)
	at, err := w.run.file.append(*w.buf)
	if err != nil {
		return err
	}
	w.run.blocks = append(w.run.blocks, block{file: w.run.file, at: at, first: w.run.Rows, size: int32(len(*w.buf)), rows: int32(b.N)})
	w.run.Rows += int64(b.N)
	w.run.Bytes += filled
	w.run.Widest, w.large = max(w.run.Widest, int64(len(*w.buf))+w.large), 0
	for k := range w.texts {
		t := &w.texts[k]
		t.lengths, t.data = t.lengths[:0], t.data[:0]
	}
	for _, v := range b.Cols {
		v.Init(v.Type, 1)
	}
	b.N = 0
	return nil
}

// Finish ends the run.
func (w *Writer) Finish() (*Run, error) {
	err := w.flush()
	w.batch, w.texts = nil, nil
	return w.run, err
}

// Reader reads a run from its beginning.
type Reader struct {
	run   *Run
	next  int
	batch *vector.Batch
}

// NewReader returns a reader positioned at the run's first block.
func (r *Run) NewReader() *Reader { return &Reader{run: r, batch: vector.NewBatch(r.types, 1)} }

// Next returns the next rows, nil at the end; they are valid until the next call.
func (r *Reader) Next() (*vector.Batch, error) {
	if r.next >= len(r.run.blocks) {
		return nil, nil
	}
	b := r.run.blocks[r.next]
	r.next++
	return r.batch, b.file.read(b.at, int(b.size), func(src []byte) error { return decode(r.batch, int(b.rows), src, b.file) })
}

// Block returns the rows of the nth block, as Next does.
func (r *Reader) Block(n int) (*vector.Batch, error) {
	r.next = n
	return r.Next()
}

// Seek positions the reader at the block that contains a row, and returns the number of that block's first row.
func (r *Reader) Seek(row int) (first int) {
	blocks := r.run.blocks
	if r.next >= len(blocks) || blocks[r.next].first != int64(row) { // sequential reads need no search
		r.next = sort.Search(len(blocks), func(i int) bool { return blocks[i].first > int64(row) }) - 1
	}
	return int(blocks[r.next].first)
}

// Size returns the approximate memory in bytes of the block that the reader holds.
func (r *Reader) Size() int64 { return Size(r.batch) }

// IndexSize returns the bytes of memory that record where a run's blocks are.
func (r *Run) IndexSize() int64 { return int64(cap(r.blocks)) * int64(unsafe.Sizeof(block{})) }
