package dml

import (
	"bytes"
	"encoding/binary"
	"hash/maphash"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/executor/spill"
	"datapunk/executor/table"
	"datapunk/index"
	"datapunk/internal/sliceutil"
	"datapunk/types"
	"datapunk/types/vector"
)

// UPDATE t SET id = id + 1 succeeds only if the rows are changed in the right order. PostgreSQL visits them in heap
// order, while here they come in key order. So an update whose new key is still taken is postponed until the input has
// ended. Each is then tried once, and again whenever a key that it waits for is freed.

// pendingUpdate is a checked update that has not been written yet.
type pendingUpdate struct {
	rowChange
	w   *target
	row *vector.Batch // the input row
	key []byte
}

// postponedUpdates holds the postponed updates, which are numbered in the order of their arrival. They spill to disk,
// except for eight bytes for each key that they wait for.
type postponedUpdates struct {
	rows    *spill.Rows // each is one value, encoded by appendEvent
	cursor  *spill.Cursor
	memory  *spill.Memory
	shapes  []updateShape
	waiters []uint64 // the hash of a key in the upper half, and the number of an update in the lower
	written vector.Bitmap
	ready   []int // updates for which a key was freed
	untried int   // the updates below this number have not been tried yet
	first   int   // the updates below this number have been written
	left    int   // how many are not written
}

// updateShape is what many postponed updates have in common.
type updateShape struct {
	w                      *target
	columns, keepGenerated []int16
	types                  []*types.Type // of the old row, the new row and the input row
}

var waiterSeed = maphash.MakeSeed()

func waiterHash(key []byte) uint64 { return maphash.Bytes(waiterSeed, key) << 32 }

func (p *postponedUpdates) reset() {
	if p.rows != nil {
		p.rows.Close()
		p.memory.Close()
		*p = postponedUpdates{}
	}
}

// postpone queues an update if one of its new keys is taken, and reports whether it did.
func (c *Modify) postpone(u pendingUpdate) (bool, error) {
	taken, _, err := u.takenKeys()
	if taken == nil || err != nil {
		return false, err
	}
	p := &c.postponed
	if p.rows == nil {
		p.rows, p.memory = c.env.Space.NewRows(spill.Kept, []*types.Type{types.Bytea}), c.env.Space.Hashing()
	}
	for _, key := range taken {
		p.waiters = append(p.waiters, waiterHash(key)|uint64(p.left))
	}
	p.left++
	cols := slices.Concat(u.old, u.new, u.row.Cols)
	head := binary.LittleEndian.AppendUint32(nil, uint32(p.shapeOf(u, cols)))
	head = append(binary.LittleEndian.AppendUint64(head, u.number), u.key...)
	encoded := vector.New(types.Bytea, 1)
	encoded.SetBytes(0, appendEvent(nil, head, cols, 0))
	if err := p.rows.Add([]*vector.Vector{encoded}, firstRow); err != nil {
		return false, err
	}
	return true, p.memory.Hold(8 * int64(cap(p.waiters)))
}

// shapeOf returns the position in p.shapes for an update whose vectors are cols.
func (p *postponedUpdates) shapeOf(u pendingUpdate, cols []*vector.Vector) int {
	for i, s := range slices.Backward(p.shapes) {
		if s.w == u.w && slices.Equal(s.columns, u.columns) && slices.Equal(s.keepGenerated, u.keepGenerated) &&
			slices.EqualFunc(s.types, cols, func(t *types.Type, v *vector.Vector) bool { return t == v.Type }) {
			return i
		}
	}
	s := updateShape{w: u.w, columns: u.columns, keepGenerated: u.keepGenerated}
	s.types = sliceutil.Map(cols, func(v *vector.Vector) *types.Type { return v.Type })
	p.shapes = append(p.shapes, s)
	return len(p.shapes) - 1
}

// load returns the nth update.
func (p *postponedUpdates) load(n int) (pendingUpdate, error) {
	at, err := p.cursor.At(n)
	if err != nil {
		return pendingUpdate{}, err
	}
	encoded := bytes.Clone(p.cursor.Block.Cols[0].Bytes(at))
	head, _ := cutBytes(encoded)
	s := &p.shapes[binary.LittleEndian.Uint32(head)]
	_, cols, err := decodeEvent(s.types, encoded)
	if err != nil {
		return pendingUpdate{}, err
	}
	width := len(s.w.Table.Types)
	r := rowChange{event: desc.OnUpdate, old: cols[:width:width], new: cols[width : 2*width : 2*width],
		number: binary.LittleEndian.Uint64(head[4:]), columns: s.columns, keepGenerated: s.keepGenerated}
	return pendingUpdate{r, s.w, &vector.Batch{N: 1, Cols: cols[2*width:]}, head[12:]}, nil
}

// next returns the number of the update to try. It starts with the last, since each usually needs the key that its
// successor frees. stuck is true if all that are left still wait.
func (p *postponedUpdates) next() (n int, stuck bool) {
	switch last := len(p.ready) - 1; {
	case last >= 0:
		n, p.ready = p.ready[last], p.ready[:last]
		return n, false
	case p.untried > 0:
		p.untried--
		return p.untried, false
	}
	for p.written.Get(p.first) {
		p.first++
	}
	return p.first, true
}

// wake makes the updates that wait for a key the next to be tried.
func (p *postponedUpdates) wake(key []byte) {
	hash := waiterHash(key)
	for i, _ := slices.BinarySearch(p.waiters, hash); i < len(p.waiters) && p.waiters[i]>>32 == hash>>32; i++ {
		p.ready = append(p.ready, int(uint32(p.waiters[i])))
	}
}

// finish runs after the input has ended. It returns the next rows of RETURNING from the postponed updates, or ends the
// statement.
func (c *Modify) finish() (*vector.Batch, error) {
	for c.postponed.left > 0 {
		if err := c.applyPostponed(); err != nil {
			return nil, err
		}
		if out := c.writer.returning.take(); out != nil {
			return out, nil
		}
	}
	c.done = true
	return nil, c.writer.end()
}

// applyPostponed tries up to a batch of the postponed updates.
func (c *Modify) applyPostponed() error {
	p := &c.postponed
	if p.cursor == nil {
		if err := p.rows.Finish(); err != nil {
			return err
		}
		slices.Sort(p.waiters)
		p.cursor, p.untried = p.rows.Cursor(), p.left
	}
	for tries := 0; p.left > 0 && tries < vector.Size; tries++ {
		n, stuck := p.next()
		if p.written.Get(n) {
			continue
		}
		u, err := p.load(n)
		if err != nil {
			return err
		}
		if done, err := c.tryPostponed(u, stuck); err != nil {
			return err
		} else if done {
			p.written.Set(n)
			p.left--
		}
	}
	return c.env.Interrupt()
}

// tryPostponed writes an update unless it must wait longer. A stuck one is written anyway, and fails unless another
// transaction frees its key.
func (c *Modify) tryPostponed(u pendingUpdate, stuck bool) (done bool, err error) {
	c.update = true // for MERGE
	latest, err := c.env.Txn.Latest(c.env.Context, u.key)
	if err != nil {
		return false, err
	}
	if latest.Own && latest.Command >= c.started { // a join has returned the row twice, or a trigger has changed it
		if err = c.checkSelfModified(latest); err == nil && c.inMerge {
			err = errMergedTwice()
		}
		return true, err
	}
	taken, freed, err := u.takenKeys()
	if err != nil || taken != nil && !stuck {
		return false, err
	}
	for _, key := range freed {
		c.postponed.wake(key)
	}
	return true, c.store(u)
}

// takenKeys returns those new primary and unique keys of an update that already exist, and the keys that it frees.
func (u *pendingUpdate) takenKeys() (taken, freed [][]byte, err error) {
	w := u.w
	claim := func(key []byte) error {
		latest, err := w.env.Txn.Latest(w.env.Context, key)
		if latest.Found {
			taken = append(taken, key)
		}
		return err
	}
	rowKey := u.key[len(w.Table.Prefix):]
	next := w.Table.KeyOfVersion(nil, rowKey, u.new, 0, u.number)
	if !bytes.Equal(rowKey, next) {
		if freed, err = append(freed, u.key), claim(slices.Concat(w.Table.Prefix, next)); err != nil {
			return nil, nil, err
		}
	}
	for _, x := range w.Table.Indexes {
		if !x.Unique {
			continue
		}
		is, applies, err := w.entry(x, u.new, next)
		if err != nil {
			return nil, nil, err
		}
		was, had, err := w.entry(x, u.old, rowKey)
		if err != nil {
			return nil, nil, err
		}
		if had && applies && bytes.Equal(was.Key, is.Key) {
			continue
		}
		if had {
			freed = append(freed, was.Key)
		}
		if applies && (!is.HasNull || x.Desc.Index.NullsEqual) {
			if err := claim(is.Key); err != nil {
				return nil, nil, err
			}
		}
	}
	return taken, freed, nil
}

// entry returns the index entry of row 0 of cols. applies is false if a partial index excludes the row.
func (w *tableWriter) entry(x *table.Index, cols []*vector.Vector,
	rowKey []byte) (e index.Entry, applies bool, err error) {
	keys, applies, err := w.indexKeys(x, cols, 0)
	if applies && err == nil {
		err = w.makeEntry(x, &e, keys, cols, 0, rowKey)
	}
	return e, applies, err
}
