package logical

import "datapunk/catalog/desc"

type (
	// CreateStatistics creates an extended statistics object. A missing name is generated.
	CreateStatistics struct {
		Object      desc.StatisticsObject
		IfNotExists bool
		Comment     string // copied by LIKE
	}

	// AlterStatistics sets the statistics target of a statistics object.
	AlterStatistics struct {
		Object  desc.ID
		Target  int32
		Missing string // describes the object that IF EXISTS skipped
	}
)

// Tag implements Utility.
func (*CreateStatistics) Tag() string { return "CREATE STATISTICS" }

// Tag implements Utility.
func (*AlterStatistics) Tag() string { return "ALTER STATISTICS" }
