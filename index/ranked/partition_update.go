package ranked

import (
	"context"
	"encoding/binary"

	"datapunk/internal/pgerr"
	"datapunk/kv"
)

// router is the Updater of a partitioned index. It sorts the changes by partition, and sends each its own.
type router struct {
	*partitioned
	txn shardedWriter
	// changes has the key partition prefix · row key · mark, so that a row's removal precedes its new value.
	changes kv.Sorter
}

func (p *partitioned) Update(Store) (Updater, error) {
	txn, ok := kv.As[shardedWriter](p.env.Txn)
	if !ok {
		return nil, pgerr.Internal("index %s cannot be updated in this transaction", p.def.Name)
	}
	return &router{p, txn, p.env.Txn.NewSorter()}, nil
}

func (r *router) add(rowKey []byte, mark byte, value []byte) error {
	return r.changes.Add(append(append(r.prefixOf(r.of(r.pendingKey(rowKey))), rowKey...), mark), value)
}

func (r *router) Delete(rowKey []byte) error        { return r.add(rowKey, markRemoved, nil) }
func (r *router) Insert(rowKey, value []byte) error { return r.add(rowKey, markLive, value) }

func (r *router) Finish() error {
	defer r.changes.Close()
	var batch kv.Batch
	var current uint16
	for header := len(r.prefixOf(0)); ; {
		key, value, err := r.changes.Next()
		if err != nil {
			return err
		} else if key == nil {
			return r.send(current, &batch)
		}
		if partition := binary.BigEndian.Uint16(key[header-2:]); partition != current || len(batch.Keys)+batch.Size() >= mergeBytes/2 {
			if err := r.send(current, &batch); err != nil {
				return err
			}
			current = partition
		}
		batch.Append(key[header:], value)
	}
}

// send empties a batch.
func (r *router) send(partition uint16, batch *kv.Batch) error {
	if batch.Len() == 0 {
		return nil
	}
	defer batch.Reset()
	return r.txn.UpdateIndexAt(r.env.Context, r.prefixOf(partition), r.encode(request{Partitions: []uint16{partition}}), batch)
}

// Update applies the changes of one partition.
func (s Server) Update(ctx context.Context, txn kv.Txn, encoded []byte, changes *kv.Batch) error {
	_, p, err := s.decode(ctx, encoded)
	if err != nil {
		return err
	}
	structure, err := p.open(p.env, p.prefixOf(p.partitions[0]))
	if err != nil {
		return err
	}
	u, err := structure.Update(txnStore{ctx, txn})
	if err != nil {
		return err
	}
	err = each(changes, func(key, value []byte) error {
		rowKey, mark := key[:len(key)-1], key[len(key)-1]
		if mark == markLive {
			return u.Insert(rowKey, value)
		}
		return u.Delete(rowKey)
	})
	if err != nil {
		return err
	}
	return u.Finish()
}
