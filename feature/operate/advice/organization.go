package advice

import (
	"fmt"
	"math"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/types"
)

const (
	minScatteredRows = 10_000
	// maxScatteredCorrelation is the correlation of a column with the storage order below which its neighbours share no blocks.
	maxScatteredCorrelation = 0.2
)

// checkOrganization advises insertion order where a random key scatters the rows that an index reads by time. It leaves a table alone
// whose organization was chosen explicitly.
func (a *indexAdvisor) checkOrganization(table *desc.Relation, indexes []*desc.Relation) {
	statistics, _ := a.catalog.Get(desc.ClassStatistics, table.OID).(*desc.Statistics)
	if table.Primary == 0 || table.Partition != nil || statistics == nil || statistics.Rows < minScatteredRows ||
		partition.Parameter(table.Options, desc.OrganizationParameter) != "" {
		return
	}
	key := a.catalog.Relation(table.Primary)
	if len(key.Index.Keys) > 1 || !slices.Contains([]types.OID{types.OIDUUID, types.OIDText, types.OIDVarchar}, key.Index.Keys[0].Type) {
		return
	}
	for _, index := range indexes {
		if first := index.Index.Keys[0]; isScatteredTime(first, statistics) {
			a.findings = append(a.findings, finding{table, nil, "random_key", key.Name,
				fmt.Sprintf("%s reads by time, and the primary key scatters the rows of one period over the table", index.Name),
				fmt.Sprintf("ALTER TABLE %s SET (%s = %s)", a.qualified(table), desc.OrganizationParameter, desc.InsertionOrder)})
			return
		}
	}
}

func isScatteredTime(k desc.IndexKey, statistics *desc.Statistics) bool {
	if k.Column == 0 || k.Type != types.OIDTimestamp && k.Type != types.OIDTimestamptz {
		return false
	}
	return slices.ContainsFunc(statistics.Columns, func(c desc.ColumnStatistics) bool {
		return c.Column == k.Column && c.Correlation != nil && math.Abs(*c.Correlation) < maxScatteredCorrelation
	})
}
