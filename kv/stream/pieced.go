package stream

import (
	"fmt"
	"io"
	"slices"

	"datapunk/kv"
)

// Pieced reads the bytes that came in pieces out of the cluster's log.
type Pieced struct {
	Read  func(index uint64) (kv.LogEntry, error)
	list  []piece
	size  int64
	body  []byte // of the piece that was read last
	start int64  // where that begins
}

// piece is where one is.
type piece struct {
	index  uint64
	offset int64
	xid    kv.XID
}

// Add notes a piece, unless it has it already or lacks those before.
func (p *Pieced) Add(index uint64, r *Record) {
	if r.Size == 0 {
		*p = Pieced{}
	}
	if r.Size == p.size {
		p.list, p.size = append(p.list, piece{index, r.Size, r.XID}), p.size+int64(len(r.Body))
	}
}

// First is the index of the first piece, 0 if there is none.
func (p *Pieced) First() uint64 {
	if len(p.list) == 0 {
		return 0
	}
	return p.list[0].index
}

// Size is how many bytes there are.
func (p *Pieced) Size() int64 { return p.size }

// ReadAt is that of io.ReaderAt.
func (p *Pieced) ReadAt(b []byte, at int64) (n int, err error) {
	for n < len(b) {
		if at >= p.size {
			return n, io.EOF
		}
		if at < p.start || at >= p.start+int64(len(p.body)) {
			if err := p.fetch(at); err != nil {
				return n, err
			}
		}
		got := copy(b[n:], p.body[at-p.start:])
		n, at = n+got, at+int64(got)
	}
	return n, nil
}

// fetch reads the piece that has an offset.
func (p *Pieced) fetch(at int64) error {
	i, found := slices.BinarySearchFunc(p.list, at, func(x piece, at int64) int { return int(x.offset - at) })
	if !found {
		i--
	}
	want := p.list[i]
	e, err := p.Read(want.index)
	if err != nil {
		return err
	}
	for r, err := range Records(e) {
		if err != nil {
			return err
		}
		if r.Kind == Piece && r.XID == want.xid && r.Size == want.offset {
			p.body, p.start = r.Body, r.Size
			return nil
		}
	}
	return fmt.Errorf("%w: entry %d of the cluster's log lacks a piece of transaction %d", kv.ErrCorrupt, want.index, want.xid)
}
