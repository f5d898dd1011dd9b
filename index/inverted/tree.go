package inverted

import (
	"bytes"
	"context"
	"encoding/binary"
	"sort"

	"datapunk/kv"
)

// A segment consists of two immutable B-trees. Their blocks are numbered on each level, and are read by point lookups, which
// the row cache serves. Entry i of inner block n has the last key of block n*fanout+i on the level below.

// block is a sorted list of keys and values.
type block struct {
	data   []byte // the entries: the key's length as a uvarint, the key, the value
	bounds []byte // their offsets and that of their end, 4 bytes each
}

func parseBlock(b []byte) (block, bool) {
	if len(b) < 4 {
		return block{}, false
	}
	end := int(binary.LittleEndian.Uint32(b[len(b)-4:]))
	if end > len(b)-8 {
		return block{}, false
	}
	return block{b[:end], b[end:]}, true
}

func (b *block) len() int { return len(b.bounds)/4 - 1 }

// entry returns a nil key if the block is damaged.
func (b *block) entry(i int) (key, value []byte) {
	if i >= b.len() {
		return nil, nil
	}
	from, to := int(binary.LittleEndian.Uint32(b.bounds[4*i:])), int(binary.LittleEndian.Uint32(b.bounds[4*i+4:]))
	if from >= to || to > len(b.data) {
		return nil, nil
	}
	e := b.data[from:to]
	n, used := binary.Uvarint(e)
	if used <= 0 || n > uint64(len(e)-used) {
		return nil, nil
	}
	end := used + int(n)
	return e[used:end:end], e[end:]
}

// search returns the place of the first entry that is not below a key.
func (b *block) search(key []byte) int {
	return sort.Search(b.len(), func(i int) bool {
		k, _ := b.entry(i)
		return bytes.Compare(k, key) >= 0
	})
}

// The parts of a segment.
const partRows, partPostings, partDeleted = 0, 1, 2

func (x *Lists) appendBlockKey(dst []byte, segment uint64, part byte, level, number int) []byte {
	dst = binary.BigEndian.AppendUint64(append(append(dst, x.prefix...), tagSegment), segment)
	return binary.BigEndian.AppendUint32(append(dst, part, byte(level)), uint32(number))
}

func ceilDiv(a, b int) int { return (a + b - 1) / b }

// putter writes one key, and copies its arguments.
type putter func(key, value []byte) error

// treeWriter writes the blocks of a tree in key order.
type treeWriter struct {
	x       *Lists
	put     putter
	segment uint64
	part    byte

	level        int
	data, bounds []byte
	lastKey      [2]int   // its bounds in data
	fences       [][]byte // the last key of each block on this level
	bytes        int
}

func (w *treeWriter) add(key, value []byte) error {
	w.bounds = binary.LittleEndian.AppendUint32(w.bounds, uint32(len(w.data)))
	w.data = binary.AppendUvarint(w.data, uint64(len(key)))
	w.lastKey = [2]int{len(w.data), len(w.data) + len(key)}
	w.data = append(append(w.data, key...), value...)
	full := len(w.bounds) == 4*w.x.fanout
	if w.part == partPostings && w.level == 0 {
		full = len(w.data)+len(w.bounds) >= w.x.blockBytes
	}
	if !full {
		return nil
	}
	return w.endBlock()
}

func (w *treeWriter) endBlock() error {
	if len(w.bounds) == 0 {
		return nil
	}
	key := w.x.appendBlockKey(nil, w.segment, w.part, w.level, len(w.fences))
	w.fences = append(w.fences, bytes.Clone(w.data[w.lastKey[0]:w.lastKey[1]]))
	value := binary.LittleEndian.AppendUint32(append(w.data, w.bounds...), uint32(len(w.data)))
	w.data, w.bounds, w.bytes = value[:0], w.bounds[:0], w.bytes+len(value)
	return w.put(key, value)
}

// finish writes the inner blocks, and returns the number of leaves.
func (w *treeWriter) finish() (leaves int, err error) {
	err = w.endBlock()
	for leaves = len(w.fences); len(w.fences) > 1 && err == nil; {
		fences := w.fences
		w.fences, w.level = nil, w.level+1
		for _, key := range fences {
			if err := w.add(key, nil); err != nil {
				return 0, err
			}
		}
		err = w.endBlock()
	}
	return leaves, err
}

// blockReader reads the blocks of an index. It keeps the first error, after which all trees seem to end, so whoever uses
// their entries must check err.
type blockReader struct {
	x   *Lists
	ctx context.Context
	get getter
	key []byte
	err error
}

func (r *blockReader) fail(err error) {
	if r.err == nil {
		r.err = err
	}
}

func (r *blockReader) read(segment uint64, part byte, level, number int) []byte {
	if r.fail(r.ctx.Err()); r.err != nil {
		return nil
	}
	r.key = r.x.appendBlockKey(r.key[:0], segment, part, level, number)
	value, _, err := r.get(r.ctx, r.key)
	r.fail(err)
	return value
}

// tree reads one tree of a segment.
type tree struct {
	*blockReader
	segment        uint64
	part           byte
	fanout, leaves int
	// recent has the last block that was read among the leaves, and on the two levels above them.
	recent [3]struct {
		block
		number int
	}
}

// position is the place of an entry in a tree. The end is the first of the leaf after the last.
type position struct{ leaf, slot int }

func (t *tree) block(level, number int) block {
	if level < len(t.recent) && t.recent[level].bounds != nil && t.recent[level].number == number {
		return t.recent[level].block
	}
	b, ok := parseBlock(t.read(t.segment, t.part, level, number))
	if !ok {
		t.fail(kv.ErrCorrupt)
	} else if level < len(t.recent) {
		t.recent[level].block, t.recent[level].number = b, number
	}
	return b
}

// seek returns the position of the first entry that is not below a key.
func (t *tree) seek(key []byte) position {
	level := 0
	for n := t.leaves; n > 1; n = ceilDiv(n, t.fanout) {
		level++
	}
	for number := 0; ; level-- {
		b := t.block(level, number)
		slot := b.search(key)
		if slot >= b.len() || t.err != nil {
			return position{leaf: t.leaves}
		} else if level == 0 {
			return position{number, slot}
		}
		number = number*t.fanout + slot
	}
}

// at returns a nil key outside the tree.
func (t *tree) at(p position) (key, value []byte) {
	if p.leaf < 0 || p.leaf >= t.leaves || t.err != nil {
		return nil, nil
	}
	b := t.block(0, p.leaf)
	if key, value = b.entry(p.slot); key == nil {
		t.fail(kv.ErrCorrupt)
	}
	return key, value
}

func (t *tree) after(p position) position {
	if b := t.block(0, p.leaf); p.slot+1 < b.len() {
		return position{p.leaf, p.slot + 1}
	}
	return position{leaf: p.leaf + 1}
}

func (t *tree) before(p position) position {
	if p.slot > 0 {
		return position{p.leaf, p.slot - 1}
	} else if p.leaf == 0 {
		return position{leaf: -1}
	}
	b := t.block(0, p.leaf-1)
	return position{p.leaf - 1, b.len() - 1}
}

// drop deletes all blocks.
func (t *tree) drop(txn kv.Txn) error {
	for level, n := 0, t.leaves; ; level, n = level+1, ceilDiv(n, t.fanout) {
		for number := range n {
			if err := txn.Delete(t.x.appendBlockKey(nil, t.segment, t.part, level, number), nil); err != nil {
				return err
			}
		}
		if n <= 1 {
			return nil
		}
	}
}
