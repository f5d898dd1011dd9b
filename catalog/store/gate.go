package store

import (
	"context"
	"iter"
	"maps"
	"slices"

	"datapunk/catalog/desc"
)

// Gate decides which descriptors a cluster may store.
type Gate interface {
	// Admit is called before a transaction writes a descriptor.
	Admit(context.Context, desc.Object) error
	// Observe is called when a follower redoes such a write.
	Observe(desc.Object)
}

// Objects iterates over the committed descriptors of all databases and the shared ones. It includes the system's own.
func (s *Store) Objects() iter.Seq[desc.Object] {
	s.mu.RLock()
	states := append(slices.Collect(maps.Values(s.mu.databases)), s.mu.shared)
	s.mu.RUnlock()
	return func(yield func(desc.Object) bool) {
		for _, st := range states {
			for _, o := range st.objects.all() {
				if !yield(o) {
					return
				}
			}
		}
	}
}

func (s *Store) checkSupported(o desc.Object) error {
	if s.Supported == nil {
		return nil
	}
	return s.Supported(o)
}
