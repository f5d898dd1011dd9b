package upgrade

import (
	"strings"
	"sync"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/label"
	"datapunk/ext"
	"datapunk/types"
)

// Missing returns a feature of a descriptor that this binary lacks: an extension for which omitted reports true, or a built-in object
// or label provider that nothing has registered.
func Missing(o desc.Object, omitted func(extension string) bool) (missing Feature, found bool) {
	visitor(func(f Feature) {
		switch f.Kind {
		case "extension":
			if name, _, _ := strings.Cut(f.Name, "--"); omitted(name) {
				missing = Feature{f.Kind, name}
			}
		case "builtin":
			if !registeredBuiltins()[f] {
				missing = f
			}
		case "label-provider":
			if label.CheckProvider(f.Name) != nil {
				missing = f
			}
		}
	}).descriptor(o)
	return missing, missing != Feature{}
}

var registeredBuiltins = sync.OnceValue(func() map[Feature]bool {
	all := map[Feature]bool{}
	add := func(first, count types.OID) {
		for i := range count {
			all[numbered("builtin", first+i)] = true
		}
	}
	add(catalog.BuiltinSchema, 10) // extensions' OIDs follow these
	for _, e := range ext.All() {
		for _, v := range e.Views {
			add(v.OID, 4)
		}
	}
	for _, f := range ext.Procedures() {
		add(f.OID, 1)
	}
	return all
})
