package store

import (
	"reflect"
	"runtime"
	"slices"
	"sync"
	"weak"

	"datapunk/types"
)

// known are the types that the states of a database's catalog have made and somebody still holds. A type is compared by its
// address, so one that a change of the catalog leaves as it was has to stay the same *types.Type: a function that runs meanwhile
// holds values of it.
type known struct {
	mu    sync.Mutex
	byOID map[types.OID][]weak.Pointer[types.Type] // several while a transaction changes one
}

// one is the type that says the same as t, which is t itself if there was none.
func (k *known) one(t *types.Type) *types.Type {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, w := range k.byOID[t.OID] {
		if old := w.Value(); old != nil && len(old.Labels) == len(t.Labels) && len(old.Fields) == len(t.Fields) && reflect.DeepEqual(old, t) {
			return old
		}
	}
	if k.byOID == nil {
		k.byOID = map[types.OID][]weak.Pointer[types.Type]{}
	}
	k.byOID[t.OID] = append(k.byOID[t.OID], weak.Make(t))
	runtime.AddCleanup(t, k.forget, t.OID)
	return t
}

// forget drops what nobody holds any more of a type.
func (k *known) forget(oid types.OID) {
	k.mu.Lock()
	defer k.mu.Unlock()
	left := slices.DeleteFunc(k.byOID[oid], func(w weak.Pointer[types.Type]) bool { return w.Value() == nil })
	if len(left) == 0 {
		delete(k.byOID, oid)
	} else {
		k.byOID[oid] = left
	}
}
