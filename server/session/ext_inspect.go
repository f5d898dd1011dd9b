package session

import (
	"strings"

	"datapunk/catalog"
	"datapunk/sql/introspect"
	"datapunk/types"
	"datapunk/types/vector"
)

// portableSettings make printed definitions independent of the session.
var portableSettings = []string{"DateStyle=ISO, MDY", "IntervalStyle=postgres", "TimeZone=UTC", "extra_float_digits=1", "bytea_output=hex",
	"standard_conforming_strings=on", "quote_all_identifiers=off", "lc_monetary=C"}

// Inspect implements engine.Catalogs.
func (x extSession) Inspect(of catalog.Snapshot, fn func(introspect.Inspector) error) error {
	s := x.s
	var overrides []string
	for _, setting := range portableSettings {
		if name, value, _ := strings.Cut(setting, "="); s.Setting(name) != value {
			overrides = append(overrides, setting)
		}
	}
	leave, err := s.vars.OverrideAll(overrides, nil)
	if err != nil {
		return err
	}
	defer leave()
	fixed := s.env // a copy, which sees the given catalog and has only pg_catalog in its search path
	fixed.Catalog = func() (catalog.Snapshot, error) { return of, nil }
	fixed.SearchPath = func(catalog.Snapshot, bool) []types.OID { return []types.OID{types.PgCatalog} }
	inspector, usual := introspect.New(&fixed), s.format.Names
	s.format.Names = uncheckedNames{inspector}
	defer func() { s.format.Names = usual }()
	return fn(inspector)
}

// uncheckedNames reads stored constants without running the constraints of domains, which may be another database's code.
type uncheckedNames struct{ introspect.Inspector }

func (uncheckedNames) CheckDomain(*types.Type, *vector.Vector, []int32) error { return nil }

// CatalogOf implements engine.Catalogs.
func (x extSession) CatalogOf(database types.OID) (catalog.Snapshot, error) {
	return x.s.engine.Catalog.Latest(database)
}
