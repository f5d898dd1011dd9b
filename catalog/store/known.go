package store

import (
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
	types map[outline][]weak.Pointer[types.Type] // several while a transaction changes one
}

// outline tells most versions of a type apart without a look at their labels and fields.
type outline struct {
	oid            types.OID
	labels, fields int
}

// one is the type that says the same as t, which is t itself if there was none.
func (k *known) one(t *types.Type) *types.Type {
	k.mu.Lock()
	defer k.mu.Unlock()
	key := outline{t.OID, len(t.Labels), len(t.Fields)}
	for _, w := range k.types[key] {
		if old := w.Value(); old != nil && old.Alike(t) {
			return old
		}
	}
	if k.types == nil {
		k.types = map[outline][]weak.Pointer[types.Type]{}
	}
	k.types[key] = append(k.types[key], weak.Make(t))
	runtime.AddCleanup(t, k.forget, key)
	return t
}

// forget drops what nobody holds any more of a type.
func (k *known) forget(key outline) {
	k.mu.Lock()
	defer k.mu.Unlock()
	left := slices.DeleteFunc(k.types[key], func(w weak.Pointer[types.Type]) bool { return w.Value() == nil })
	if len(left) == 0 {
		delete(k.types, key)
	} else {
		k.types[key] = left
	}
}
