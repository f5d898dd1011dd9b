// Package label reads security labels, and knows the names of their providers.
//
// Labels are stored in an object's desc.Comment, so they are transactional, and are dropped with the object.
package label

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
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
		labels := map[desc.ID]string{}
		for _, class := range []types.OID{desc.ClassComment, desc.ClassSharedComment} {
			for o := range s.All(class) {
				c := o.(*desc.Comment)
				if text, found := c.Labels[provider]; found {
					labels[c.On] = text
				}
			}
		}
		return labels
	}).(map[desc.ID]string)
}
