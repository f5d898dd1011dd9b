package branch

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"

	"datapunk/executor/largeobject"
	"datapunk/kv"
	"datapunk/types"
)

// Large objects of all databases share one storage, so a branch gets a copy of them.

var errFound = errors.New("found")

func largeObjectSpan(database types.OID) kv.Span {
	key := func(oid types.OID) []byte {
		return binary.BigEndian.AppendUint32(kv.StoragePrefix(nil, largeobject.Storage), uint32(oid))
	}
	return kv.Span{Start: key(database), End: key(database + 1)}
}

func hasLargeObjects(ctx context.Context, txn kv.Txn, database types.OID) (bool, error) {
	err := scanAll(ctx, txn.LatestScan(largeObjectSpan(database), kv.ScanOptions{KeysOnly: true}), func(_, _ []byte) error { return errFound })
	if err == errFound {
		return true, nil
	}
	return false, err
}

func (st state) mayHaveLargeObjects() bool {
	return st.view != nil && (st.commit == nil || st.commit.LargeObjects)
}

// sameLargeObjects compares the large objects of two states by their digests.
func (r *repository) sameLargeObjects(a, b state) (bool, error) {
	var digests [2]string
	for i, st := range []state{a, b} {
		hash := sha256.New()
		if st.mayHaveLargeObjects() {
			span := largeObjectSpan(st.catalog.Database())
			if err := scanAll(r.ctx, st.view.Scan(span, kv.ScanOptions{}), func(key, value []byte) error {
				_, err := hash.Write(kv.AppendStep(nil, kv.StepPut, key[len(span.Start):], value))
				return err
			}); err != nil {
				return false, err
			}
		}
		digests[i] = string(hash.Sum(nil))
	}
	return digests[0] == digests[1], nil
}

func (r *repository) copyLargeObjects(from state, to types.OID) error {
	if !from.mayHaveLargeObjects() {
		return nil
	}
	return largeobject.Objects{Txn: r.txn, Database: from.catalog.Database(), Wait: r.lockWait()}.Copy(r.ctx, from.view, to)
}
