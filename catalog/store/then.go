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
	now, err := s.latest(database)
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
				then.own.put(o)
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

// Dropped lists the relations and schemas of a database that an entry of the stream drops.
func Dropped(e *kv.Entry, database types.OID) (list []desc.Object, err error) {
	own := span(database, 0, 0).Start
	own = own[:len(own)-4] // a class comes next
	var steps kv.StepReader
	steps.Reset(e)
	for class := types.OID(0); ; { // of what the step before has dropped
		step, err := steps.Next()
		if step == nil {
			return list, err
		}
		if kind, before := note.Split(step.Value); (class == desc.ClassRelation || class == desc.ClassSchema) && kind == note.Replaced && len(before) > 0 {
			o, err := decode(class, before)
			if err != nil {
				return nil, err
			}
			list = append(list, o)
		}
		if class = 0; step.Kind == kv.StepDelete && len(step.Key) == keyLen && bytes.HasPrefix(step.Key, own) {
			class = types.OID(binary.BigEndian.Uint32(step.Key[len(own):]))
		}
	}
}
