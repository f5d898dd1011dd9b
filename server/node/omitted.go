package node

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/internal/omitted"
	"datapunk/internal/pgerr"
	"datapunk/server/cluster/upgrade"
)

// checkOmitted fails if a descriptor needs something that build tags have left out (decision 065).
func checkOmitted(o desc.Object) error {
	f, found := upgrade.Missing(o, func(extension string) bool { return omitted.Tag(extension) != "" })
	if !found {
		return nil
	}
	tags := strings.Join(omitted.Tags(), ",")
	if f.Kind == "extension" {
		tags = omitted.Tag(f.Name)
	}
	return pgerr.Newf(pgerr.FeatureNotSupported, "a database needs %s, but this binary was built with %s: use a complete binary", f, tags)
}

// checkCatalogOmitted applies checkOmitted to all databases. It names an extension if it can, which says most to the user.
func checkCatalogOmitted(catalog *store.Store) (last error) {
	if !omitted.Any() {
		return nil
	}
	for o := range catalog.Objects() {
		if err := checkOmitted(o); err != nil {
			if last = err; o.ID().Class == desc.ClassExtension {
				break
			}
		}
	}
	return last
}

// omissionGate stops a follower or standby when it redoes a descriptor that fails checkOmitted.
type omissionGate struct {
	store.Gate
	fatal func(error)
}

func (g omissionGate) Observe(o desc.Object) {
	if err := checkOmitted(o); err != nil {
		g.fatal(err)
	}
	g.Gate.Observe(o)
}
