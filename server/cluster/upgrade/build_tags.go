package upgrade

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/internal/omitted"
	"datapunk/internal/pgerr"
)

// CheckOmitted fails if a descriptor needs something that build tags have left out (decision 065).
func CheckOmitted(o desc.Object) error {
	f, found := Missing(o, func(extension string) bool { return omitted.Tag(extension) != "" })
	if !found {
		return nil
	}
	tags := strings.Join(omitted.Tags(), ",")
	if f.Kind == "extension" {
		tags = omitted.Tag(f.Name)
	}
	return pgerr.Newf(pgerr.FeatureNotSupported, "a database needs %s, but this binary was built with %s: use a complete binary", f, tags)
}

// CheckCatalogOmitted applies CheckOmitted to all databases. It names an extension if it can, which says most to the user.
func CheckCatalogOmitted(catalog *store.Store) (last error) {
	if !omitted.Any() {
		return nil
	}
	for o := range catalog.Objects(store.Every) {
		if err := CheckOmitted(o); err != nil {
			if last = err; o.ID().Class == desc.ClassExtension {
				break
			}
		}
	}
	return last
}

// OmissionGate stops a follower or standby when it redoes a descriptor that fails CheckOmitted.
type OmissionGate struct {
	store.Gate
	Fatal func(error)
}

func (g OmissionGate) Observe(o desc.Object) {
	if err := CheckOmitted(o); err != nil {
		g.Fatal(err)
	}
	g.Gate.Observe(o)
}
