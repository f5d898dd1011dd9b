package ivfflat

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math/rand/v2"
	"slices"

	"datapunk/index/ranked"
	"datapunk/kv"
)

// header counts the rows at the last training, and those inserted since. Training again when the second number passes the first keeps
// its cost per row constant.
type header struct{ Trained, Inserted uint64 }

type updater struct {
	*structure
	header
	store     ranked.Store
	centroids [][]byte
	added     batch
}

// batch is entries on their way into lists.
type batch struct {
	rowKeys, codes [][]byte
	from           []listID // where they are stored; nil for new ones
	bytes          int64
}

func (b *batch) add(rowKey, code []byte) {
	b.rowKeys, b.codes = append(b.rowKeys, bytes.Clone(rowKey)), append(b.codes, code)
	b.bytes += int64(len(rowKey) + len(code) + 64)
}

func (x *structure) Update(store ranked.Store) (ranked.Updater, error) {
	u := &updater{structure: x, store: store}
	stored, found, err := store.Get(x.Key(tagHeader))
	if !found || err != nil {
		return u, err
	}
	if _, err := binary.Decode(stored, binary.BigEndian, &u.header); err != nil {
		return nil, kv.ErrCorrupt
	}
	return u, store.Each(x.Span(tagCentroid), func(_, code []byte) error {
		u.centroids = append(u.centroids, bytes.Clone(code))
		return nil
	})
}

func (u *updater) Delete(rowKey []byte) error {
	key, err := u.find(u.store, rowKey)
	if key == nil {
		return err
	}
	return cmp.Or(u.store.Delete(key), u.store.Delete(u.Key(tagRow, rowKey...)))
}

func (u *updater) Insert(rowKey, value []byte) error {
	if code := u.space.Encode(value); code != nil {
		u.added.add(rowKey, code)
		u.Inserted++
	}
	if u.added.bytes < u.env.Memory/2 {
		return nil
	}
	return u.place(&u.added)
}

// place empties a batch into the lists, in key order.
func (u *updater) place(b *batch) error {
	lists, err := u.assign(u.centroids, b.codes)
	var moved []int
	for i := 0; i < len(lists) && err == nil; i++ {
		if b.from != nil {
			if b.from[i] == lists[i] {
				continue
			}
			err = u.store.Delete(u.entryKey(b.from[i], b.rowKeys[i]))
		}
		moved, err = append(moved, i), cmp.Or(err, u.store.Put(u.Key(tagRow, b.rowKeys[i]...), lists[i].bytes()))
	}
	slices.SortFunc(moved, func(i, j int) int { return cmp.Or(cmp.Compare(lists[i], lists[j]), i-j) })
	for _, i := range moved {
		if err == nil {
			err = u.store.Put(u.entryKey(lists[i], b.rowKeys[i]), b.codes[i])
		}
	}
	*b = batch{}
	return err
}

func (u *updater) Finish() error {
	if u.Inserted > u.Trained {
		if err := u.train(); err != nil {
			return err
		}
		if err := u.reassign(); err != nil {
			return err
		}
	}
	stored, err := binary.Append(nil, binary.BigEndian, u.header)
	return cmp.Or(err, u.place(&u.added), u.store.Put(u.Key(tagHeader), stored))
}

// train replaces the centroids by those of a reservoir sample.
func (u *updater) train() error {
	const perList, least = 50, 10_000
	k, r := u.Options.Int("lists"), rand.New(rand.NewPCG(u.Trained, u.Inserted))
	var sample [][]byte
	u.header = header{}
	offer := func(_, code []byte) error {
		if u.Trained++; len(sample) < max(perList*k, least) && int64(len(sample)*len(code)) < u.env.Memory/2 {
			sample = append(sample, bytes.Clone(code))
		} else if i := r.Uint64N(u.Trained); i < uint64(len(sample)) {
			sample[i] = append(sample[i][:0], code...)
		}
		return nil
	}
	for _, code := range u.added.codes {
		_ = offer(nil, code)
	}
	if err := u.store.Each(u.Span(tagList), offer); err != nil {
		return err
	}
	centroids, err := u.kmeans(sample, k, r)
	for i := 0; i < max(len(centroids), len(u.centroids)) && err == nil; i++ {
		if key := u.Key(tagCentroid, listID(i).bytes()...); i < len(centroids) {
			err = u.store.Put(key, centroids[i])
		} else {
			err = u.store.Delete(key)
		}
	}
	u.centroids = centroids
	return err
}

// reassign moves the stored entries to their lists. One that the scan meets again is in the right list, and stays.
func (u *updater) reassign() error {
	var b batch
	err := u.store.Each(u.Span(tagList), func(key, code []byte) error {
		list, rowKey := u.parseKey(key)
		b.from = append(b.from, list)
		if b.add(rowKey, bytes.Clone(code)); b.bytes < u.env.Memory/2 {
			return nil
		}
		return u.place(&b)
	})
	return cmp.Or(err, u.place(&b))
}
