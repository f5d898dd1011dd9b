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

// span is the keys of a database's descriptors, or of those of some classes.
func span(database, from, to types.OID) kv.Span {
	key := func(class types.OID) []byte {
		return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(kv.StoragePrefix(nil, Storage), uint32(database)), uint32(class))
	}
	return kv.Span{Start: key(from), End: key(to)}
}

// rows calls fn with those of a scan, and closes it.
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

// Then is the catalog of a database as a view of the past sees it. Roles and the other shared objects are those of now, and
// beside them those that are gone since, since objects of then may name them.
func (s *Store) Then(ctx context.Context, view kv.View, database types.OID) (catalog.Snapshot, error) {
	now, err := s.latest(0) // the database may be gone
	if err != nil {
		return nil, err
	}
	then := &snapshot{version: s.draft(), database: database, own: newState(), shared: now.shared.clone(), builtin: s.builtin}
	for _, of := range []types.OID{0, database} {
		err := rows(ctx, view.Scan(span(of, 0, ^types.OID(0)), kv.ScanOptions{}), func(b *kv.Batch, i int) error {
			o, err := decode(types.OID(binary.BigEndian.Uint32(b.Key(i)[8:])), b.Value(i))
			switch {
			case err != nil:
			case of != 0:
				desc.UpgradeWholeRows(o, then.own.relation)
				then.own.put(o)
				err = s.checkSupported(o)
			case then.shared.objects.at(o.ID()) == nil && then.shared.names.at(o.Lookup()) == nil:
				then.shared.put(o)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	then.own.addSystem(s.system)
	return then, nil
}

// Drops lists, by their OID, when the relations of a database were dropped that were so after a timestamp. The store must
// still have what was there then.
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

// ObjectIn is an object as a view sees it, or nil.
func ObjectIn(ctx context.Context, view kv.View, database types.OID, id desc.ID) (desc.Object, error) {
	value, found, err := view.Get(ctx, objectKey(database, id))
	if !found {
		return nil, err
	}
	return decode(id.Class, value)
}

// Dropped lists the relations and schemas of a database that an entry of the stream drops: each as it was at its drop, and as it was
// before the entry. What the entry has made itself is not among them, since no moment has it.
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
