package maintenance

import (
	"fmt"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/utility"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/server/monitor/tablestats"
)

// The VERBOSE messages of VACUUM, ANALYZE and CLUSTER are PostgreSQL's, without the lines that do not apply.

func (m Runner) info(detail, format string, args ...any) {
	e := pgerr.Newf(pgerr.SuccessfulCompletion, format, args...)
	e.Severity, e.Detail = "INFO", detail
	m.env.Notice(e)
}

// reportVacuum runs do, which vacuums a table, and reports on it.
func (t vacuumRun) reportVacuum(snapshot catalog.Snapshot, rel *desc.Relation, do func() (kv.VacuumStats, error)) error {
	if !t.verbose || rel.Partition != nil {
		_, err := do()
		return err
	}
	name := snapshot.Schema(rel.Schema).Name + "." + rel.Name
	if !t.full {
		name = t.env.Database.Name + "." + name
	}
	t.info("", "vacuuming \"%s\"", name)
	var found kv.VacuumStats
	_, usage, err := t.node.Measured(func() (err error) {
		found, err = do()
		return err
	})
	if err != nil {
		return err
	}
	rows := int64(max(t.env.Statistics(snapshot).LiveRows(rel.OID), 0))
	pages, stay := tablestats.RoundToPages(t.node.Tables.StorageSize(rel.Storage), rows > 0)/tablestats.PageSize, max(found.Dead-found.Removed, 0)
	if t.full {
		t.reportRewrite(name, found.Removed, rows, stay, pages, usage)
		return nil
	}
	scans := 0
	if found.Removed > 0 && len(rel.Indexes) > 0 {
		scans = 1
	}
	t.info("", "finished vacuuming \"%s\": index scans: %d\npages: 0 removed, %d remain, %d scanned (100.00%% of total)\n"+
		"tuples: %d removed, %d remain, %d are dead but not yet removable\nsystem usage: %s", name, scans, pages, pages, found.Removed, rows+stay, stay, usage)
	return nil
}

// reportRewrite reports the result of a table rewrite.
func (m Runner) reportRewrite(name string, removed, rows, stay, pages int64, usage string) {
	m.info(fmt.Sprintf("%d dead row versions cannot be removed yet.\n%s.", stay, usage),
		"\"%s\": found %d removable, %d nonremovable row versions in %d pages", name, removed, rows+stay, pages)
}

// reportCluster runs do, which sorts a table, and reports on it.
func (m Runner) reportCluster(verbose bool, snapshot catalog.Snapshot, rel *desc.Relation, do func() error) error {
	defer m.env.Backend.BeginProgress("CLUSTER", 1, rel)()
	if !verbose {
		return do()
	}
	name := snapshot.Schema(rel.Schema).Name + "." + rel.Name
	m.info("", "clustering \"%s\" using sequential scan and sort", name)
	rows, dead, size := int64(max(m.env.Statistics(snapshot).LiveRows(rel.OID), 0)), m.node.DB.Dead(kv.StorageID(rel.Storage)), m.node.Tables.StorageSize(rel.Storage)
	_, usage, err := m.node.Measured(do)
	if err == nil {
		m.reportRewrite(name, dead, rows, 0, tablestats.RoundToPages(size, rows > 0)/tablestats.PageSize, usage)
	}
	return err
}

// reportAnalyze runs do, which analyzes a table, and reports on it.
func (t vacuumRun) reportAnalyze(snapshot catalog.Snapshot, rel *desc.Relation, do func() error) error {
	if !t.verbose {
		return do()
	}
	name := snapshot.Schema(rel.Schema).Name + "." + rel.Name
	if rel.Partition != nil {
		t.info("", "analyzing \"%s\" inheritance tree", name)
		return do()
	}
	t.info("", "analyzing \"%s\"", name)
	if err := do(); err != nil {
		return err
	}
	now, err := t.env.Catalog()
	if err != nil {
		return err
	}
	found, _ := now.Get(desc.ClassStatistics, rel.OID).(*desc.Statistics)
	if found == nil { // dropped while its lock was awaited
		return nil
	}
	rows, pages := int64(found.Rows), tablestats.RoundToPages(found.Bytes, found.Rows > 0)/tablestats.PageSize
	t.info("", "\"%s\": scanned %d of %d pages, containing %d live rows and %d dead rows; %d rows in sample, %d estimated total rows",
		rel.Name, pages, pages, rows, t.node.DB.Dead(kv.StorageID(rel.Storage)),
		min(rows, int64(utility.SampleSize(rel, int(setting.DefaultStatisticsTarget.In(t.env))))), rows)
	return nil
}
