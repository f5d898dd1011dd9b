package store

import (
	"runtime"
	"slices"
	"sync"
	"weak"

	"datapunk/internal/maputil"
	"datapunk/types"
)

// typeInterner interns the types of a database through weak pointers. Types are compared by address, so a type that a catalog change
// does not affect must remain the same *types.Type: a running function may hold values of it.
type typeInterner struct {
	mu    sync.Mutex
	types map[outline][]weak.Pointer[types.Type] // several while a transaction changes one
}

// outline is the interning key. It distinguishes most versions of a type without comparing their labels and fields.
type outline struct {
	oid            types.OID
	labels, fields int
}

// one returns the interned type that is equal to t. If there is none, it interns t.
func (k *typeInterner) one(t *types.Type) *types.Type {
	k.mu.Lock()
	defer k.mu.Unlock()
	key := outline{t.OID, len(t.Labels), len(t.Fields)}
	for _, w := range k.types[key] {
		if old := w.Value(); old != nil && old.SameDefinition(t) {
			return old
		}
	}
	maputil.Put(&k.types, key, append(k.types[key], weak.Make(t)))
	runtime.AddCleanup(t, k.forget, key)
	return t
}

// forget removes the entries for a key whose types have been garbage collected.
func (k *typeInterner) forget(key outline) {
	k.mu.Lock()
	defer k.mu.Unlock()
	left := slices.DeleteFunc(k.types[key], func(w weak.Pointer[types.Type]) bool { return w.Value() == nil })
	if len(left) == 0 {
		delete(k.types, key)
	} else {
		k.types[key] = left
	}
}
