package system

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/sliceutil"
	"datapunk/types"
)

// The kinds of statistics that ANALYZE gathers (pg_statistic.stakindN).
const (
	kindCommon      = 1
	kindHistogram   = 2
	kindCorrelation = 3
	kindElements    = 4
	kindCounts      = 5
)

// statistics is pg_statistic.
func statistics() Table {
	t := objects("pg_statistic", desc.ClassStatistics, "starelid", addStatistics)
	ofTable := t.Find["starelid"]
	t.Find["starelid"] = func(r *Rows, s *Source, key Key) {
		if x := s.Relation(key.OID()); x != nil && x.Index != nil {
			key.Number = int64(x.Index.Table)
		}
		ofTable(r, s, key)
	}
	return t
}

// addStatistics adds the rows of a table and of its indexes.
func addStatistics(r *Rows, s *Source, found *desc.Statistics) {
	rel := s.Relation(found.Relation)
	if rel == nil {
		return
	}
	number, byNumber := s.key("staattnum")
	wanted := func(column int16) bool { return !byNumber || int64(column) == number.Number }
	for i := range found.Columns {
		if c := &found.Columns[i]; int(c.Column) <= len(rel.Columns) && wanted(c.Column) {
			addStatistic(r, found.Relation, c, rel.Columns[c.Column-1].Collation)
		}
	}
	for i := range found.Computed {
		c := &found.Computed[i]
		if x := s.Relation(c.Of); x != nil && x.Index != nil && int(c.Column) <= len(x.Index.Keys) && wanted(c.Column) {
			addStatistic(r, c.Of, &c.ColumnStatistics, x.Index.Keys[c.Column-1].Collation)
		}
	}
}

func addStatistic(r *Rows, of types.OID, c *desc.ColumnStatistics, collation types.OID) {
	const slots = 5
	kinds, collations, numbers, values := make([]any, slots), make([]any, slots), make([]any, slots), make([]any, slots)
	for i := range slots {
		kinds[i], collations[i] = 0, 0
	}
	n := 0
	slot := func(kind int, list any, bytes []byte) {
		kinds[n], collations[n] = kind, types.ShownCollation(collation)
		if list != nil {
			numbers[n] = list
		}
		if bytes != nil {
			values[n] = bytes
		}
		n++
	}
	if c.Common != nil {
		slot(kindCommon, c.Frequencies, c.Common)
	}
	if c.Bounds != nil {
		slot(kindHistogram, nil, c.Bounds)
	}
	if c.Correlation != nil {
		slot(kindCorrelation, []float64{*c.Correlation}, nil)
	}
	if c.Elements != nil {
		slot(kindElements, c.ElementFrequencies, c.Elements)
	}
	if c.ElementCounts != nil {
		slot(kindCounts, c.ElementCounts, nil)
	}
	row := []any{of, c.Column, false, c.NullFraction, int(c.Width), c.Distinct}
	row = append(row, kinds...)
	row = append(row, 0, 0, 0, 0, 0) // the operators are those of the type's order
	row = append(row, collations...)
	row = append(row, numbers...)
	r.Add(append(row, values...)...)
}

// statisticsObjects is pg_statistic_ext.
func statisticsObjects() Table {
	return Table{Name: "pg_statistic_ext", Fill: func(r *Rows, s *Source) {
		for o := range s.All(desc.ClassStatisticsObject) {
			x := o.(*desc.StatisticsObject)
			target := -1
			if x.Target != nil {
				target = int(*x.Target)
			}
			exprs := sliceutil.Map(x.Exprs, func(e desc.StatisticsExpr) string { return e.Expr })
			r.Add(x.OID, x.Relation, x.Name, x.Schema, x.Owner, target, append([]int16{}, x.Columns...), strings.Split(x.Kinds, ""), orNull(strings.Join(exprs, ", ")),
				statisticsTarget(x.Target))
		}
	}}
}

// extendedStatistics is pg_statistic_ext_data.
func extendedStatistics() Table {
	return Table{Name: "pg_statistic_ext_data", Fill: func(r *Rows, s *Source) {
		for o := range s.All(desc.ClassStatistics) {
			found := o.(*desc.Statistics)
			data := map[types.OID]*desc.ExtendedStatistics{}
			for i := range found.Extended {
				data[found.Extended[i].Object] = &found.Extended[i]
			}
			exprs := map[types.OID]*Rows{}
			for i := range found.Computed {
				c := &found.Computed[i]
				if c.Column > 0 { // of an index
					continue
				}
				if exprs[c.Of] == nil {
					exprs[c.Of], data[c.Of] = s.statisticRows(), cmp.Or(data[c.Of], &desc.ExtendedStatistics{})
				}
				addStatistic(exprs[c.Of], 0, &c.ColumnStatistics, 0)
			}
			for _, oid := range slices.Sorted(maps.Keys(data)) {
				if s.Get(desc.ClassStatisticsObject, oid) != nil {
					addExtended(r, s, oid, data[oid], exprs[oid])
				}
			}
		}
	}}
}

const pgStatistic types.OID = 2619

// statisticRows begins rows of pg_statistic.
func (s *Source) statisticRows() *Rows {
	cols := sliceutil.Map(s.Relation(pgStatistic).Columns, func(c desc.Column) *types.Type { return s.Type(c.Type) })
	return newRows(cols, nil)
}

func addExtended(r *Rows, s *Source, object types.OID, x *desc.ExtendedStatistics, computed *Rows) {
	var distinct, dependencies, common, exprs any
	if x.Distinct != nil {
		distinct = togetherText(x.Distinct, ", ", func(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) })
	}
	if x.Dependencies != nil {
		dependencies = togetherText(x.Dependencies, " => ", func(n float64) string { return strconv.FormatFloat(n, 'f', 6, 64) })
	}
	if x.Common != nil {
		common, _ = json.Marshal(x.Common) // of numbers and bytes
	}
	if computed != nil {
		exprs = computed.array(s.Relation(pgStatistic).RowType)
	}
	r.Add(object, false, distinct, dependencies, common, exprs)
}

// togetherText prints numbers about several columns as pg_ndistinct and pg_dependencies do.
func togetherText(list []desc.Together, last string, number func(float64) string) string {
	parts := make([]string, len(list))
	for i, t := range list {
		var columns strings.Builder
		for k, c := range t.Columns {
			switch {
			case k == 0:
			case k == len(t.Columns)-1:
				columns.WriteString(last)
			default:
				columns.WriteString(", ")
			}
			columns.WriteString(strconv.Itoa(int(c)))
		}
		parts[i] = "\"" + columns.String() + "\": " + number(t.Value)
	}
	return "{" + strings.Join(parts, ", ") + "}"
}
