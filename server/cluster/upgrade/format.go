package upgrade

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/clusterversion"
	"datapunk/kv/store"
	"datapunk/kv/txn"
	"datapunk/types"
)

// FormatOf returns the storage format that a cluster version needs.
func FormatOf(v clusterversion.Version) int {
	format := store.FormatGroups
	for since, needed := range formatSince {
		if v >= since {
			format = max(format, needed)
		}
	}
	return format
}

// formatSince has the storage formats that the features of a cluster version, and of later ones, need.
var formatSince = map[clusterversion.Version]int{
	6: store.FormatGatedCatalog, 8: store.FormatInsertionOrder, 13: store.FormatASCIICase,
	clusterversion.Previous: store.FormatSchemaChanges, clusterversion.VerifiesCopies: store.FormatVerifiedCopies,
}

// RaiseFormatForDatabases covers the databases that have not passed the gate: those of a new or restored directory.
func RaiseFormatForDatabases(db *txn.DB, latest func(types.OID) (catalog.Snapshot, error)) error {
	shared, err := latest(0)
	if err != nil {
		return err
	}
	for o := range shared.All(desc.ClassDatabase) {
		if d := o.(*desc.Database); d.Collation != 0 {
			return db.UpgradeFormat(store.FormatSchemaChanges)
		} else if d.ASCIICase && err == nil {
			err = db.UpgradeFormat(store.FormatASCIICase)
		}
	}
	return err
}
