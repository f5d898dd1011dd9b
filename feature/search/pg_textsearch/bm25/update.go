package bm25

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"datapunk/index/ranked"
	"datapunk/internal/parallel"
	"datapunk/kv"
)

// Updater implements ranked.Updater. It analyzes documents in parallel and inverts them in memory.
type Updater struct {
	*Index
	header
	store   ranked.Store
	queue   kv.Batch // row keys and values that are not analyzed yet
	changes map[string]*change
	bytes   int64
}

// change is what has to be done to one posting list.
type change struct {
	added   []posting
	removed []uint64
}

// The memory that changes take.
const termBytes, postingBytes = 120, 24

// NewUpdater begins a build or a merge.
func (x *Index) NewUpdater(store ranked.Store) (*Updater, error) {
	h, err := x.header(store)
	return &Updater{Index: x, header: h, store: store, changes: map[string]*change{}}, err
}

func (u *Updater) changeOf(lexeme string) *change {
	c := u.changes[lexeme]
	if c == nil {
		c = new(change)
		u.changes[strings.Clone(lexeme)] = c // it may be a part of the whole text
		u.bytes += termBytes + int64(len(lexeme))
	}
	u.bytes += postingBytes
	return c
}

// Delete implements ranked.Updater.
func (u *Updater) Delete(rowKey []byte) error {
	id, d, err := u.find(u.store, rowKey)
	if id == 0 || err != nil {
		return err
	}
	u.add(d, -1)
	for _, t := range d {
		c := u.changeOf(t.Lexeme)
		c.removed = append(c.removed, id)
	}
	return cmp.Or(u.store.Delete(u.Key(tagRow, rowKey...)), u.store.Delete(u.documentKey(id)), u.flushIfFull())
}

// Insert implements ranked.Updater.
func (u *Updater) Insert(rowKey, value []byte) error {
	if u.queue.Append(rowKey, value); !u.queue.Full(1024) {
		return nil
	}
	return u.invert()
}

func (u *Updater) invert() error {
	defer u.queue.Reset()
	documents := make([]Document, u.queue.Len())
	err := parallel.For(u.Env.Context, u.Env.Workers, len(documents), func(_, i int) { documents[i] = u.Analyze(u.queue.Value(i)) })
	var buffer []byte
	for i, d := range documents {
		if len(d) == 0 || err != nil {
			continue
		}
		u.lastID++
		u.add(d, 1)
		rowKey, length := u.queue.Key(i), quantize(d.Length())
		for _, t := range d {
			c := u.changeOf(t.Lexeme)
			c.added = append(c.added, posting{u.lastID, impact{t.Count, length}})
		}
		buffer = appendDocument(appendBytes(buffer[:0], rowKey), d)
		err = cmp.Or(u.store.Put(u.documentKey(u.lastID), buffer), u.store.Put(u.Key(tagRow, rowKey...), appendNumbers(nil, u.lastID)), u.flushIfFull())
	}
	return err
}

func (u *Updater) flushIfFull() error {
	if u.bytes < u.Env.Memory {
		return nil
	}
	return u.flush()
}

func (u *Updater) flush() error {
	for _, lexeme := range slices.Sorted(maps.Keys(u.changes)) {
		if err := cmp.Or(u.apply(lexeme, u.changes[lexeme]), u.Env.Context.Err()); err != nil {
			return err
		}
		delete(u.changes, lexeme)
	}
	u.bytes = 0
	return nil
}

func (u *Updater) apply(lexeme string, c *change) error {
	l, err := u.list(u.store, lexeme)
	if err != nil {
		return err
	}
	slices.Sort(c.removed)
	if err := cmp.Or(l.remove(u.store, c.removed), l.add(u.store, c.added)); err != nil {
		return err
	}
	if l.documents == 0 {
		return u.store.Delete(u.termKey(lexeme))
	}
	return u.store.Put(u.termKey(lexeme), l.encode())
}

// Finish implements ranked.Updater.
func (u *Updater) Finish() error {
	if err := u.invert(); err != nil {
		return err
	}
	return cmp.Or(u.flush(), u.store.Put(u.Key(tagHeader), u.encode()))
}
