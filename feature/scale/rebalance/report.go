package rebalance

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/cluster/rpc"
	"datapunk/executor/distribution"
	"datapunk/ext"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/kv/shard/placement"
	"datapunk/types"
)

// shardID identifies a table's shard by its first bucket.
func shardID(table types.OID, first placement.Bucket) int64 {
	return int64(table)*placement.Buckets + int64(first)
}

// measure returns the bytes of some storages if a view's column for them is wanted.
func measure(s ext.Session, rules []*placement.Rule, wanted func(string) bool) ([]int64, error) {
	r, err := stateOf(s.Host())
	if err != nil || !wanted("bytes") {
		return nil, err
	}
	return r.bucketBytes(s.Context(), rules, true)
}

func shardRows(s ext.Session, wanted func(string) bool) (rows []ext.Row, err error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	m := distribution.MapOf(s.Store())
	for _, c := range m.Colocations() {
		if c.Database != uint32(s.Database().OID) {
			continue
		}
		for _, table := range tablesOf(snapshot, m, c.ID) {
			rules := []*placement.Rule{m.Rule(kv.StorageID(table.Storage))}
			for _, oid := range table.Indexes {
				if rule := m.Rule(kv.StorageID(snapshot.Relation(oid).Storage)); rule != nil && oid != table.Primary {
					rules = append(rules, rule)
				}
			}
			bytes, err := measure(s, rules, wanted)
			if err != nil {
				return nil, err
			}
			for _, shard := range c.Shards {
				rows = append(rows, ext.Row{table.OID, shardID(table.OID, shard.First), c.ID, shard.First, shard.Last, shard.Group, sum(bytes, shard)})
			}
		}
	}
	return rows, nil
}

// tablesOf returns those of a colocation in the catalog of its database, by OID.
func tablesOf(c catalog.Snapshot, m *placement.Map, colocation uint32) (tables []*desc.Relation) {
	for _, rule := range m.Rules(colocation) {
		if r := c.Relation(types.OID(rule.Table)); r != nil && kv.StorageID(r.Storage) == rule.Storage {
			tables = append(tables, r)
		}
	}
	slices.SortFunc(tables, func(a, b *desc.Relation) int { return cmp.Compare(a.OID, b.OID) })
	return tables
}

// databaseName returns "" for one that has been dropped.
func databaseName(s ext.Session, oid uint32) string {
	if c, err := s.Catalog(); err == nil {
		if d, ok := c.Get(desc.ClassDatabase, types.OID(oid)).(*desc.Database); ok {
			return d.Name
		}
	}
	return ""
}

func hotRows(s ext.Session, wanted func(string) bool) (rows []ext.Row, err error) {
	const listedTables, rateColumn = 5, 7
	load, err := askLeader(s, readRates, rpc.None{})
	if err != nil {
		return nil, err
	}
	m := distribution.MapOf(s.Store())
	for _, c := range m.Colocations() {
		database := databaseName(s, c.Database)
		var names []string
		if snapshot, err := s.Host().Catalog(database); err == nil {
			tables := tablesOf(snapshot, m, c.ID)
			for _, t := range tables[:min(len(tables), listedTables)] {
				names = append(names, t.Name)
			}
		}
		bytes, err := measure(s, m.Rules(c.ID), wanted)
		if err != nil {
			return nil, err
		}
		for _, shard := range c.Shards {
			var hottest any
			rate := math.Round(100*sum(load[c.ID], shard)) / 100
			if rate > 0 {
				own := load[c.ID][shard.First : shard.Last+1]
				hottest = int(shard.First) + slices.Index(own, slices.Max(own))
			}
			rows = append(rows, ext.Row{database, strings.Join(names, ", "), c.ID, shard.First, shard.Last, shard.Group, sum(bytes, shard), rate, hottest})
		}
	}
	slices.SortStableFunc(rows, func(a, b ext.Row) int { return cmp.Compare(b[rateColumn].(float64), a[rateColumn].(float64)) })
	return rows, nil
}

func planRows(s ext.Session, _ ext.Row) (rows []ext.Row, err error) {
	steps, err := Plan(s, Options{})
	for i, step := range steps {
		end := func(id uint64) any {
			if step.Action == MoveShards {
				return fmt.Sprint("group ", id)
			} else if id != 0 {
				return fmt.Sprint("node ", id)
			}
			return nil
		}
		buckets := sliceutil.Map(step.Shards, func(shard placement.Shard) string { return fmt.Sprintf("%d-%d", shard.First, shard.Last) })
		rows = append(rows, ext.Row{i + 1, step.Action, step.Group, end(step.From), end(step.To), ext.NullIf(databaseName(s, step.Database), ""),
			ext.NullIf(step.Colocation, 0), ext.NullIf(strings.Join(buckets, ", "), ""), step.Bytes, step.Reason})
	}
	return rows, err
}

func statusRows(s ext.Session, _ func(string) bool) ([]ext.Row, error) {
	j, err := askLeader(s, readStatus, rpc.None{})
	if j.ID == 0 {
		return nil, err
	}
	return []ext.Row{{j.ID, j.State, j.Started, j.Finished, j.Done, j.Planned, ext.NullIf(j.Action, ""), ext.NullIf(j.Error, "")}}, nil
}

func jobMetrics(s ext.Session) ([]ext.Row, error) {
	r, err := stateOf(s.Host())
	if err != nil || r.db.Placement().Empty() {
		return nil, err
	}
	return []ext.Row{{r.status().State == "running", r.moves.Load(), r.splits.Load(), r.failures.Load()}}, nil
}

// groupMetrics has rows on the meta leader alone.
func groupMetrics(s ext.Session) (rows []ext.Row, err error) {
	r, err := stateOf(s.Host())
	if err != nil || !r.db.Leads() {
		return nil, err
	}
	shards, load := map[kv.GroupID]int64{}, map[kv.GroupID]float64{}
	for _, c := range r.db.Placement().Colocations() {
		for _, shard := range c.Shards {
			shards[shard.Group]++
			load[shard.Group] += sum(r.load.Load().rates[c.ID], shard)
		}
	}
	for _, group := range slices.Sorted(maps.Keys(shards)) {
		rows = append(rows, ext.Row{fmt.Sprint(group), shards[group], load[group]})
	}
	return rows, nil
}
