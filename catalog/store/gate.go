package store

import (
	"context"
	"iter"

	"datapunk/catalog/desc"
)

// Gate decides which descriptors a cluster may store.
type Gate interface {
	// Admit is called before a transaction writes a descriptor.
	Admit(context.Context, desc.Object) error
	// Observe is called when a follower redoes such a write.
	Observe(desc.Object)
}

// Objects iterates over the committed descriptors of the shared objects and of some databases (see Databases). It includes the
// system's own. It loads one catalog after another, and skips those that cannot be read.
func (s *Store) Objects(wanted func(*desc.Database, *Summary) bool) iter.Seq[desc.Object] {
	return func(yield func(desc.Object) bool) {
		shared := s.latestLoaded(0).shared
		all := func(st *state) bool {
			for _, o := range st.objects.all() {
				if !yield(o) {
					return false
				}
			}
			return true
		}
		for _, d := range s.Databases(wanted) {
			if latest, err := s.latest(d.OID); err == nil && !all(latest.own) {
				return
			}
		}
		all(shared)
	}
}

func (s *Store) checkSupported(o desc.Object) error {
	if s.Supported == nil {
		return nil
	}
	return s.Supported(o)
}
