package logical

import "datapunk/catalog/desc"

type (
	// CreateStatistics makes a statistics object; one without a name gets one.
	CreateStatistics struct {
		Object      desc.StatisticsObject
		IfNotExists bool
		Comment     string // that LIKE copies
	}

	// AlterStatistics sets how much ANALYZE is to find out for a statistics object.
	AlterStatistics struct {
		Object  desc.ID
		Target  int32
		Missing string // passed over by IF EXISTS
	}
)

// Tag is the command tag.
func (*CreateStatistics) Tag() string { return "CREATE STATISTICS" }

// Tag is the command tag.
func (*AlterStatistics) Tag() string { return "ALTER STATISTICS" }
