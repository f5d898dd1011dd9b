package mvcc

import "datapunk/kv/store"

// ReadOverflow implements kv.OverflowReader: it reads a large, out-of-line value from the store, bypassing the row
// cache. If a fork does not have the value itself, it is read from the fork's parent.
func (r *Reader) ReadOverflow(key []byte, use func([]byte) error) (found bool, err error) {
	it, bare, err := r.point(key)
	if err != nil {
		return false, err
	}
	storage := storageOf(key)
	defer func() {
		r.countLookup(it, storage.Owner())
		if e := it.Close(); err == nil {
			err = store.WrapRead(storage, e)
		}
	}()
	for ok := it.SeekPrefixGE(bare); ok; ok = it.Next() {
		stored, err := it.ValueAndErr()
		if err != nil {
			return false, store.WrapRead(storage, err)
		}
		flags, _, value, err := ParseValue(stored)
		if err != nil {
			return false, err
		}
		if flags&Deleted == 0 {
			return true, use(value)
		}
	}
	if origin, ok := r.Retention.Origin(storage); ok && it.Error() == nil {
		return r.ReadOverflow(Rekey(nil, key, origin.Storage), use)
	}
	return false, store.WrapRead(storage, it.Error())
}
