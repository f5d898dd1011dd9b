package dbimport

import (
	"maps"
	"slices"

	"datapunk/internal/textutil"
)

// A source that is Datapunk offers the buckets and the jobs of its extension timescaledb through two tables. The target diverts their
// rows, so those are verified where they end up, once the schema is complete.
const (
	dumpedBuckets = "_timescaledb_config.dumped_buckets"
	dumpedJobs    = "datapunk_timescaledb.dumped_objects"
	jobsTable     = "_timescaledb_config.bgw_job"
)

// diverted is what a query of a relation must return in the target.
type diverted struct {
	relation, query string
	sum             checksum
}

func isDiverted(table string) bool { return table == dumpedBuckets || table == dumpedJobs }

// excludedNames returns a subquery for the relations that the filter leaves out.
func (p *postgresImport) excludedNames() string {
	return "(SELECT json_array_elements_text(" + literal(textutil.JSON(slices.AppendSeq([]string{}, maps.Keys(p.excluded)))) + "))"
}

// storedAggregates returns the selected aggregates whose buckets are in dumpedBuckets.
func (p *postgresImport) storedAggregates() (views []string, _ error) {
	err := p.eachRow(`SELECT oid::regclass FROM pg_class WHERE relkind = 'm' AND relispopulated
		AND CASE WHEN reloptions::text LIKE '%datapunk.bucket\_column=%' AND oid::regclass::text NOT IN `+p.excludedNames()+`
			THEN _timescaledb_functions.dump_state(oid) IS NOT NULL END ORDER BY 1`,
		func(r []string) { views = append(views, r[0]) })
	return views, err
}

func (p *postgresImport) copyDiverted(t pgTable) error {
	query := t.query()
	var expected []*diverted
	if t.name == dumpedBuckets {
		views, err := p.storedAggregates()
		if err != nil {
			return err
		}
		for _, view := range views {
			expected = append(expected, &diverted{relation: view, query: "TABLE ONLY " + view})
		}
		query = "SELECT * FROM (" + query + ") dumped WHERE view NOT IN " + p.excludedNames()
	} else { // the target skips the policies of missing relations
		expected = []*diverted{{relation: jobsTable, query: "SELECT id, application_name, schedule_interval, proc_schema, proc_name, initial_start, relation, config FROM " +
			jobsTable + " WHERE relation IS NULL OR relation::text NOT IN " + p.excludedNames()}}
	}
	for _, d := range expected {
		if err := p.source.copyOut(&d.sum, d.query); err != nil {
			return err
		}
	}
	p.diverted = append(p.diverted, expected...)
	var first, last []string
	if t.name == dumpedJobs && p.cutover {
		first = []string{"DELETE FROM " + jobsTable}
	} else if t.name == dumpedJobs && p.follow { // the source still runs them
		p.report.Changed(jobsTable, "jobs are paused until --cutover")
		last = []string{"UPDATE " + jobsTable + " SET scheduled = false"}
	}
	return inOrder(
		func() error { return p.target.exec(first...) },
		func() error { _, err := p.copyRows(t.name, t.columns, query); return err },
		func() error { return p.target.exec(last...) })
}

func (p *postgresImport) verifyDiverted() error {
	for _, d := range p.diverted {
		if found, err := p.targetHas(d.relation); err != nil {
			return err
		} else if !found { // it has been reported
			continue
		} else if err := p.verify(d.relation, d.query, &d.sum); err != nil {
			return err
		}
	}
	return nil
}

func (p *postgresImport) targetHas(relation string) (bool, error) {
	oid, err := p.target.value("SELECT to_regclass($1)", relation)
	return oid != "", err
}
