package store

import (
	"bytes"
	"crypto/sha256"
	"maps"
	"slices"
	"strconv"
	"sync"
	"weak"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/internal/maputil"
	"datapunk/types"
)

// relationInterner lets branches and copies of a database share the columns, constraints and other parts of the relations that
// they have not changed. It also saves decoding these. It is safe for concurrent use.
type relationInterner struct {
	mu       sync.Mutex
	byDigest map[[sha256.Size]byte]weak.Pointer[desc.Relation] // of the stored descriptor, without its storage
	live     int                                               // entries after the last sweep
}

// storageField begins the only field in which a copy of a relation differs from the original.
var storageField = []byte(`"storage":`)

// decode returns a stored descriptor, upgraded for the state to which it is being added.
func (in *relationInterner) decode(class types.OID, value []byte, st *state) (desc.Object, error) {
	var digest [sha256.Size]byte
	var storage uint64
	if class == desc.ClassRelation {
		before, after, _ := bytes.Cut(value, storageField)
		rest := bytes.TrimLeft(after, "0123456789")
		storage, _ = strconv.ParseUint(string(after[:len(after)-len(rest)]), 10, 32) // 0 if there is none
		hash := sha256.New()
		hash.Write(before)
		hash.Write(rest)
		hash.Sum(digest[:0])
		if r := in.copy(digest, uint32(storage)); r != nil {
			return r, nil
		}
	}
	o, err := decode(class, value)
	if err != nil {
		return nil, err
	}
	r, _ := o.(*desc.Relation)
	if r != nil && r.Storage == uint32(storage) && bytes.Count(value, storageField) <= 1 && !mayHaveWholeRows(r) {
		in.mu.Lock()
		defer in.mu.Unlock()
		in.add(digest, r)
		return r, nil
	}
	desc.UpgradeWholeRows(o, st.relation)
	return o, nil
}

// mayHaveWholeRows reports whether desc.UpgradeWholeRows could change a relation.
func mayHaveWholeRows(r *desc.Relation) bool {
	has := func(stored string) bool {
		return token.ReplaceRows(stored, func(token.RowOfColumns) string { return token.ColumnText(0) }) != stored
	}
	return slices.ContainsFunc(r.Checks, func(c desc.Check) bool { return has(c.Expr) }) ||
		r.Index != nil && (has(r.Index.Predicate) || slices.ContainsFunc(r.Index.Keys, func(k desc.IndexKey) bool { return has(k.Expr) }))
}

// copy returns a shallow copy of a known relation with another storage, or nil.
func (in *relationInterner) copy(digest [sha256.Size]byte, storage uint32) *desc.Relation {
	in.mu.Lock()
	defer in.mu.Unlock()
	known := in.byDigest[digest].Value()
	if known == nil {
		return nil
	}
	r := new(*known)
	r.Storage = storage
	in.add(digest, r) // the newest copy is evicted last
	return r
}

// add needs the mutex. It removes the entries of evicted relations whenever their number has doubled.
func (in *relationInterner) add(digest [sha256.Size]byte, r *desc.Relation) {
	if maputil.Put(&in.byDigest, digest, weak.Make(r)); len(in.byDigest) > 2*in.live {
		maps.DeleteFunc(in.byDigest, func(_ [sha256.Size]byte, p weak.Pointer[desc.Relation]) bool { return p.Value() == nil })
		in.live = len(in.byDigest)
	}
}
