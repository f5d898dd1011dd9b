// Package label reads security labels, and knows the names of their providers.
//
// Labels are stored in an object's desc.Comment, so they are transactional, and are dropped with the object.
package label

import (
	"maps"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/maputil"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

var providers = map[string]bool{}

// Register makes the name of a provider known. It is for init functions.
func Register(provider string) {
	if provider == "" || providers[provider] {
		panic("label: the provider's name is empty or taken: " + provider)
	}
	providers[provider] = true
}

// CheckProvider returns PostgreSQL's error for an unknown provider. There is no default provider: built-in ones are always present,
// so a statement without FOR would change its meaning whenever a version adds one.
func CheckProvider(provider string) error {
	switch {
	case provider == "":
		return pgerr.New(pgerr.InvalidParameterValue, "no security label providers have been loaded")
	case !providers[provider]:
		return pgerr.Newf(pgerr.InvalidParameterValue, "security label provider \"%s\" is not loaded", provider)
	}
	return nil
}

// Of returns a provider's label on an object or column, by one lookup.
func Of(s catalog.Snapshot, provider string, on desc.ID) (text string, found bool) {
	if c := s.Comment(on); c != nil {
		text, found = c.Labels[provider]
	}
	return text, found
}

type memoKey string

// All returns a provider's labels on the objects of the database and on shared objects. The map is computed once for a snapshot,
// and must not be changed.
func All(s catalog.Snapshot, provider string) map[desc.ID]string {
	return s.Memo(memoKey(provider), func() any {
		local, shared := inClass(s, provider, desc.ClassComment), inClass(s, provider, desc.ClassSharedComment)
		if len(shared) == 0 {
			return local
		}
		labels := maps.Clone(shared)
		maps.Copy(labels, local)
		return labels
	}).(map[desc.ID]string)
}

// inClass returns a provider's labels in the local or the shared comments.
func inClass(s catalog.Snapshot, provider string, class types.OID) map[desc.ID]string {
	return s.MemoIncremental(memoKey(provider), []types.OID{class}, func(previous any, removed, added []desc.Object) any {
		labelled := func(o desc.Object) bool {
			_, found := o.(*desc.Comment).Labels[provider]
			return found
		}
		labels, _ := previous.(map[desc.ID]string)
		if !slices.ContainsFunc(removed, labelled) && !slices.ContainsFunc(added, labelled) {
			return labels
		}
		labels = maps.Clone(labels)
		for _, o := range removed {
			delete(labels, o.(*desc.Comment).On)
		}
		for _, o := range added {
			if c := o.(*desc.Comment); labelled(c) {
				maputil.Put(&labels, c.On, c.Labels[provider])
			}
		}
		return labels
	}).(map[desc.ID]string)
}
