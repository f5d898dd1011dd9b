package timescaledb

import (
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/ext"
)

var metrics = ext.MetricSet{Name: "datapunk_hypertable", Labels: []string{"schemaname", "relname"}, PerDatabase: true, Ranked: true, Rows: metricRows,
	Metrics: []ext.Metric{ext.Gauge.Named("chunks", "Chunks of a hypertable."), ext.Gauge.Named("compressed_chunks", "Chunks that are compressed.")}}

func metricRows(s ext.Session) (rows []ext.Row, _ error) {
	c, err := s.Catalog()
	if err != nil || c.Find(desc.Lookup{Class: desc.ClassExtension, Name: extension}) == nil {
		return nil, err
	}
	for o := range c.All(desc.ClassRelation) {
		r := o.(*desc.Relation)
		if !partition.Automatic(r) {
			continue
		}
		var chunks, compressed int64
		for _, chunk := range chunksOf(c, r) {
			if chunks++; isCompressed(chunk) {
				compressed++
			}
		}
		rows = append(rows, ext.Row{c.Schema(r.Schema).Name, r.Name, chunks, compressed, chunks})
	}
	return rows, nil
}
