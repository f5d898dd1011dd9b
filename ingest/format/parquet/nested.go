package parquet

import (
	"cmp"
	"errors"

	"datapunk/ingest/format/decode"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/jsonb"
	"datapunk/types/vector"
)

// assembler puts nested values together from the entries of their leaves.
type assembler struct {
	node    *node
	leaves  []*chunkReader
	at      []cursor // one for each leaf
	rows    int64    // not yet read
	average int      // bytes of a row
	memory  *budget.Growth
}

// cursor is where a leaf is: its entries at hand, and the next of them.
type cursor struct {
	values *vector.Vector
	next   int
	n      int
}

// entries is how many are read at once.
const entries = min(1024, vector.Size)

var errLevels = errors.New("the definition or repetition levels are inconsistent")

func newAssembler(n *node, leaves []*chunkReader, group *rowGroup, memory *budget.Growth) *assembler {
	a := &assembler{node: n, leaves: leaves, at: make([]cursor, len(leaves)), rows: group.rows, memory: memory}
	for i, l := range leaves {
		a.at[i].values = vector.New(l.of.kind, 1)
		l.definitions, l.repetitions = make([]int32, entries), make([]int32, entries)
		c := group.chunks[l.of.number]
		a.average += int(min(max(c.uncompressed, 8*c.values, 0)/group.rows, batchBytes))
	}
	return a
}

func (a *assembler) rowBytes() (int, error) { return a.average, nil }

func (a *assembler) read(out *vector.Vector, n int) error { return a.leaves[0].of.wrap(a.fill(out, n)) }

// fill sets the first n rows of a vector.
func (a *assembler) fill(out *vector.Vector, n int) error {
	for i := range n {
		for leaf := range a.leaves {
			if more, err := a.more(leaf); err != nil || !more {
				return cmp.Or(err, errCount)
			}
			if a.repetition(leaf) != 0 {
				return errLevels
			}
		}
		if err := a.row(out, i); err != nil {
			return err
		}
	}
	a.rows -= int64(n)
	for leaf, l := range a.leaves {
		if a.rows == 0 && (a.at[leaf].next < a.at[leaf].n || l.remaining() > 0) {
			return errCount
		}
	}
	return nil
}

// more makes sure that a leaf has an entry at hand, unless it is at its end.
func (a *assembler) more(leaf int) (bool, error) {
	c, l := &a.at[leaf], a.leaves[leaf]
	if c.next < c.n {
		return true, nil
	}
	if l.remaining() == 0 {
		return false, nil
	}
	if err := l.turn(); err != nil {
		return false, err
	}
	c.next, c.n = 0, min(entries, l.left)
	c.values.Init(l.of.kind, c.n)
	return true, l.fill(c.values, c.n)
}

// definition and repetition are the levels of the entry at hand.
func (a *assembler) definition(leaf int) int16 {
	return int16(a.leaves[leaf].definitions[a.at[leaf].next])
}

func (a *assembler) repetition(leaf int) int16 {
	return int16(a.leaves[leaf].repetitions[a.at[leaf].next])
}

// size is about how much memory the current entry of a leaf takes once it is copied.
func (c *cursor) size() int {
	if c.values.Phys() == types.Bytes && !c.values.Null(c.next) {
		return valueBytes + c.values.Len(c.next)
	}
	return valueBytes
}

// reserve makes room for n more bytes of a row's JSON text. A few bytes of levels can stand for billions of entries.
func (a *assembler) reserve(dst []byte, n int) ([]byte, error) {
	if err := cmp.Or(checkLength(len(dst)), a.memory.Add(n)); err != nil {
		return nil, err
	}
	return budget.Grow(dst, n)
}

func checkLength(n int) error {
	if n > budget.Longest {
		return pgerr.New(pgerr.ProgramLimitExceeded, "a nested value is larger than 1 GB")
	}
	return nil
}

// row makes a value of the column.
func (a *assembler) row(out *vector.Vector, i int) error {
	n := a.node
	if a.definition(0) < n.present {
		out.SetNull(i)
		return a.skip(0, len(a.leaves))
	}
	if out.Type.IsArray() {
		return a.array(out, i)
	}
	text, err := a.value(nil, n, 0)
	if err != nil {
		return err
	}
	if err := budget.Check(4 * int64(len(text))); err != nil {
		return err
	}
	b, err := jsonb.ParseUntil(string(text), a.memory.Stop)
	out.SetBytes(i, b)
	return err
}

// skip leaves the entries of some leaves out: those of something that is null, or has no elements.
func (a *assembler) skip(first, n int) error {
	for leaf := first; leaf < first+n; leaf++ {
		if more, err := a.more(leaf); err != nil || !more {
			return cmp.Or(err, errLevels)
		}
		a.at[leaf].next++
	}
	return nil
}

// goesOn tells whether a list whose element was read has another.
func (a *assembler) goesOn(n *node, leaf int) (bool, error) {
	more, err := a.more(leaf)
	return more && a.repetition(leaf) >= n.again, err
}

// array makes an array of a list of scalars.
func (a *assembler) array(out *vector.Vector, i int) error {
	n, l := a.node, a.leaves[0].of
	elements, count := vector.New(l.kind, 16), 0
	if a.definition(0) < n.elements {
		out.SetBytes(i, array.Empty(l.kind).Bytes())
		return a.skip(0, 1)
	}
	for more := true; more; {
		size := a.at[0].size()
		if count == elements.Cap() {
			size += valueBytes * count
		}
		if err := cmp.Or(checkLength(8*count+elements.HeapBytes()), a.memory.Add(size)); err != nil {
			return err
		}
		elements.Grow(count + 1)
		elements.Set(count, a.at[0].values, a.at[0].next)
		count++
		a.at[0].next++
		var err error
		if more, err = a.goesOn(n, 0); err != nil {
			return err
		}
	}
	if err := budget.Check(int64(valueBytes*count + 3*elements.HeapBytes())); err != nil {
		return err
	}
	out.SetBytes(i, array.FromVector(l.kind.OID, elements, count))
	return nil
}

// value appends a node's value as JSON; its leaves begin with one.
func (a *assembler) value(dst []byte, n *node, leaf int) (_ []byte, err error) {
	if more, err := a.more(leaf); err != nil || !more {
		return nil, cmp.Or(err, errLevels)
	}
	if dst, err = a.reserve(dst, len(n.name)+a.at[leaf].size()); err != nil {
		return nil, err
	}
	count := n.count
	if a.definition(leaf) < n.present {
		return append(dst, "null"...), a.skip(leaf, count)
	}
	switch n.kind {
	case scalar:
		c := &a.at[leaf]
		if err := budget.Check(8 * int64(c.size())); err != nil { // its text, and that with escapes
			return nil, err
		}
		c.next++
		return decode.AppendJSON(dst, c.values, c.next-1)
	case object:
		start := len(dst)
		for i, field := range n.children {
			dst = append(dst, ",{"[b2i(i == 0)])
			dst = append(jsonb.AppendQuoted(dst, field.name), ':')
			if dst, err = a.value(dst, field, leaf); err != nil {
				return nil, err
			}
			leaf += field.count
		}
		if dst = append(dst, '}'); n.variant {
			return a.decodeVariant(dst, start, n)
		}
		return dst, nil
	}
	brackets := "[]"
	if n.kind == pairs {
		brackets = "{}"
	}
	if a.definition(leaf) < n.elements {
		return append(dst, brackets...), a.skip(leaf, count)
	}
	dst = append(dst, brackets[0])
	for more := true; more; {
		if n.kind == pairs {
			dst, err = a.pair(dst, n, leaf)
		} else {
			dst, err = a.value(dst, n.children[0], leaf)
		}
		if err == nil {
			more, err = a.goesOn(n, leaf)
		}
		if err != nil {
			return nil, err
		}
		if more {
			dst = append(dst, ',')
		}
	}
	return append(dst, brackets[1]), nil
}

func b2i(b bool) int {
	if b {
		return 1
	}
	return 0
}

// pair appends an entry of a map, whose key becomes a name.
func (a *assembler) pair(dst []byte, n *node, leaf int) ([]byte, error) {
	key, err := a.value(nil, n.children[0], leaf)
	if err != nil {
		return nil, err
	}
	if key[0] != '"' {
		if err := budget.Check(4 * int64(len(key))); err != nil { // maps as keys double their escapes at each level
			return nil, err
		}
		key = jsonb.AppendQuoted(nil, string(key))
	}
	return a.value(append(append(dst, key...), ':'), n.children[1], leaf+n.children[0].count)
}
