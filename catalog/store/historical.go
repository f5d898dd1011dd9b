package store

import (
	"bytes"
	"context"
	"encoding/binary"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/note"
	"datapunk/kv"
	"datapunk/types"
)

// span returns the key range of a database's descriptors in the classes [from, to).
func span(database, from, to types.OID) kv.Span {
	key := func(class types.OID) []byte {
		return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(kv.StoragePrefix(nil, Storage), uint32(database)), uint32(class))
	}
	return kv.Span{Start: key(from), End: key(to)}
}

// spanOf returns the key range of all descriptors of a database.
func spanOf(database types.OID) kv.Span { return span(database, 0, ^types.OID(0)) }

// rows calls fn for each row of a scan, and closes the scan.
func rows(ctx context.Context, scan kv.Scanner, fn func(b *kv.Batch, i int) error) error {
	defer scan.Close()
	for batch := new(kv.Batch); ; {
		if err := scan.Next(ctx, batch, 1024); err != nil || batch.Len() == 0 {
			return err
		}
		for i := range batch.Len() {
			if err := fn(batch, i); err != nil {
				return err
			}
		}
	}
}

// SnapshotAt implements catalog.Store. It uses the current roles and other shared objects, plus those dropped since, which the old
// objects may reference.
func (s *Store) SnapshotAt(ctx context.Context, view kv.View, database types.OID) (catalog.Snapshot, error) {
	now, err := s.latest(0) // the database may be gone
	if err != nil {
		return nil, err
	}
	then := &snapshot{version: s.draft(), database: database, shared: now.shared.clone(), builtin: s.builtin}
	err = rows(ctx, view.Scan(spanOf(0), kv.ScanOptions{}), func(b *kv.Batch, i int) error {
		c, err := readChange(b.Key(i), b.Value(i))
		if err == nil && then.shared.objects.at(c.id) == nil && then.shared.names.At(c.object.Lookup()) == nil {
			then.shared.put(c.object)
		}
		return err
	})
	if err == nil {
		then.own, err = s.readState(ctx, view.Scan(spanOf(database), kv.ScanOptions{}), s.checkSupported)
	}
	if err != nil {
		return nil, err
	}
	return then, nil
}

// Drops returns the drop timestamp, by OID, of each relation of a database that was dropped after since. The versions of that
// time must not have been garbage collected.
func Drops(ctx context.Context, view kv.View, database types.OID, since kv.Timestamp) (map[types.OID]kv.Timestamp, error) {
	drops := map[types.OID]kv.Timestamp{}
	scan := view.Scan(span(database, desc.ClassRelation, desc.ClassRelation+1), kv.ScanOptions{Since: since, Versions: true})
	return drops, rows(ctx, scan, func(b *kv.Batch, i int) error {
		if len(b.Value(i)) == 0 {
			drops[types.OID(binary.BigEndian.Uint32(b.Key(i)[12:]))] = b.Versions[i]
		}
		return nil
	})
}

// ObjectIn reads an object's descriptor through a view. It returns nil if there is none.
func ObjectIn(ctx context.Context, view kv.View, database types.OID, id desc.ID) (desc.Object, error) {
	value, found, err := view.Get(ctx, objectKey(database, id))
	if !found {
		return nil, err
	}
	return decode(id.Class, value)
}

// Dropped returns the relations and schemas of a database that a stream entry drops, each both as it was when dropped and as it
// was before the entry. It omits objects that the same entry created, since no snapshot contains them.
func Dropped(e *kv.Entry, database types.OID) (list []desc.Object, err error) {
	own := span(database, 0, 0).Start
	own = own[:len(own)-4] // a class comes next
	var steps kv.StepReader
	var key [keyLen]byte // of the last write
	var deletes bool
	first := map[[keyLen]byte][]byte{}
	for steps.Reset(e); ; {
		step, err := steps.Next()
		if step == nil {
			return list, err
		}
		if step.Kind != kv.StepNote {
			copy(key[:], step.Key)
			deletes = step.Kind == kv.StepDelete
			continue
		}
		kind, before := note.Split(step.Value)
		class := types.OID(binary.BigEndian.Uint32(key[len(own):]))
		if kind != note.Replaced || !bytes.HasPrefix(key[:], own) || class != desc.ClassRelation && class != desc.ClassSchema {
			continue
		}
		if _, met := first[key]; !met {
			first[key] = bytes.Clone(before)
		}
		if !deletes || len(first[key]) == 0 || len(before) == 0 {
			continue
		}
		for _, value := range [][]byte{first[key], before} {
			o, err := decode(class, value)
			if err != nil {
				return nil, err
			}
			list = append(list, o)
		}
	}
}
