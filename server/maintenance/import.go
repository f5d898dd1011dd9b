package maintenance

import (
	"math"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/function"
	"datapunk/sql/introspect"
	"datapunk/types"
	"datapunk/types/vector"

	"datapunk/server/monitor/tablestats"
)

// statisticsImport is one call that restores or clears statistics.
type statisticsImport struct {
	importArgs
	clears     bool
	snapshot   catalog.Snapshot
	rel, table *desc.Relation  // the same, unless rel is an index
	stats      desc.Statistics // of table
}

// ImportStatistics implements pg_restore_relation_stats, pg_restore_attribute_stats and their pg_clear counterparts.
// It reports whether all given statistics were set.
func (m Runner) ImportStatistics(c *function.Call, args []*vector.Vector, i int) (bool, error) {
	x := &statisticsImport{importArgs: importArgs{env: m.env, values: map[string]*vector.Vector{}}}
	known, apply := relationArguments, x.relation
	if strings.HasSuffix(c.Func.Name, "attribute_stats") {
		known, apply = attributeArguments, x.attribute
	}
	if x.clears = strings.HasPrefix(c.Func.Name, "pg_clear"); x.clears {
		for k, name := range []string{"schemaname", "relname", "attname", "inherited"}[:len(args)] {
			x.set(name, args[k], i)
		}
	} else if err := x.readPairs(c, args, i, known); err != nil {
		return false, err
	}
	if err := m.env.PreventOnStandby(c.Func.Name + "()"); err != nil {
		return false, err
	}
	w, err := m.env.CatalogWriter()
	if err == nil {
		err = x.open(m, w)
	}
	if err == nil {
		err = apply()
	}
	if err != nil {
		return false, err
	}
	return !x.skipped, w.Put(m.env.Context(), &x.stats)
}

// open finds and locks the relation, and copies its statistics.
func (x *statisticsImport) open(m Runner, w catalog.Writer) error {
	if err := x.require("schemaname", "relname"); err != nil {
		return err
	}
	for locked := types.OID(0); ; locked = x.table.OID { // the name may have passed to another table during the wait
		if err := x.find(m, w.Snapshot()); err != nil {
			return err
		} else if x.table.OID == locked {
			break
		}
		err := x.env.Txn.LockRelation(x.env.Context(), x.env.LockID(x.table), kv.ShareUpdateExclusive, kv.Wait{Timeout: x.env.LockTimeout()})
		if err == nil {
			err = w.Refresh()
		}
		if err != nil {
			return err
		}
	}
	x.stats = desc.Statistics{Relation: x.table.OID, Emptied: true}
	if old, ok := x.snapshot.Get(desc.ClassStatistics, x.table.OID).(*desc.Statistics); ok {
		x.stats = *old
	}
	x.stats.Columns, x.stats.Computed = slices.Clone(x.stats.Columns), slices.Clone(x.stats.Computed)
	return nil
}

func (x *statisticsImport) find(m Runner, snapshot catalog.Snapshot) error {
	schemaName, name := x.values["schemaname"].String(0), x.values["relname"].String(0)
	schema, err := x.env.Binder("", snapshot).UsableSchema(schemaName, -1)
	if err != nil {
		return err
	}
	if x.snapshot, x.rel = snapshot, snapshot.RelationNamed(schema, name); x.rel == nil {
		return pgerr.Newf(pgerr.UndefinedTable, "relation \"%s.%s\" does not exist", schemaName, name)
	}
	if x.table = x.rel; x.rel.Index != nil {
		x.table = snapshot.Relation(x.rel.Index.Table)
	}
	switch {
	case !x.table.HasRows() && x.table.Kind != desc.ForeignTable:
		return pgerr.Newf(pgerr.WrongObjectType, "cannot modify statistics for relation \"%s\"", name).
			WithDetail("This operation is not supported for %ss.", introspect.RelKindNames[x.table.Kind])
	case !m.mayVacuum(snapshot, x.table):
		return privilege.Relation(x.table).Denied()
	case x.table.OID < desc.FirstUser:
		return pgerr.Unsupported("modifying the statistics of a system catalog")
	}
	return nil
}

// relation sets the size of a table. That of an index is always derived from its table and storage.
func (x *statisticsImport) relation() error {
	if x.rel.Index != nil {
		return nil
	}
	size := desc.Said{Rows: -1}
	switch {
	case x.clears:
	case x.stats.Said != nil:
		size = *x.stats.Said
	case x.stats.Counted():
		size.Rows, size.Pages = float32(x.stats.Rows), int32((x.stats.Bytes+tablestats.PageSize-1)/tablestats.PageSize)
	}
	if n, ok := x.number("reltuples", -1, math.MaxInt64); ok {
		size.Rows = float32(n)
	}
	if n, ok := x.number("relpages", -1, math.MaxInt32); ok {
		size.Pages = int32(n)
	}
	if n, ok := x.number("relallvisible", 0, math.MaxInt32); ok {
		size.AllVisible = int32(n)
	}
	size.Restored, x.stats.Said = true, &size
	return nil
}

// column returns the number and type of the column or index key that the call names.
func (x *statisticsImport) column() (number int16, t *types.Type, err error) {
	switch name, given := x.values["attname"], x.values["attnum"]; {
	case name != nil && given != nil:
		return 0, nil, invalidArgument(`cannot specify both "attname" and "attnum"`)
	case given != nil:
		number = vector.Of[int16](given)[0]
	case name == nil:
		return 0, nil, invalidArgument(`must specify either "attname" or "attnum"`)
	default:
		if number = x.rel.Number(name.String(0)); x.rel.Index != nil {
			number = int16(1 + slices.IndexFunc(x.rel.Index.Keys, func(k desc.IndexKey) bool { return k.Name == name.String(0) }))
		}
		if number == 0 {
			return 0, nil, pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", name.String(0), x.rel.Name)
		} else if number < 0 {
			return 0, nil, pgerr.Newf(pgerr.FeatureNotSupported, "cannot modify statistics on system column \"%s\"", name.String(0))
		}
	}
	switch k := int(number) - 1; {
	case k < 0:
	case x.rel.Index != nil && k < len(x.rel.Index.Keys):
		if key := x.rel.Index.Keys[k]; key.Column == 0 {
			return number, x.snapshot.Type(key.Type), nil
		}
		return 0, nil, pgerr.Unsupported("setting statistics on an index key that is not an expression")
	case k < len(x.rel.Columns) && !x.rel.Columns[k].Dropped:
		return number, x.snapshot.Type(x.rel.Columns[k].Type), nil
	}
	return 0, nil, pgerr.Newf(pgerr.UndefinedColumn, "column %d of relation \"%s\" does not exist", number, x.rel.Name)
}

// attribute sets or clears the statistics of a column. A table has one set of them, which includes its children.
func (x *statisticsImport) attribute() error {
	number, t, err := x.column()
	if err == nil {
		err = x.require("inherited")
	}
	if err != nil {
		return err
	}
	s := &x.stats
	isColumn := func(c desc.ColumnStatistics) bool { return x.rel.Index == nil && c.Column == number }
	isKey := func(c desc.ComputedStatistics) bool { return c.Of == x.rel.OID && c.Column == number }
	stats := desc.ColumnStatistics{Column: number}
	if k := slices.IndexFunc(s.Columns, isColumn); k >= 0 {
		if vector.Of[bool](x.values["inherited"])[0] && len(x.rel.Children) == 0 && x.rel.Partition == nil {
			x.skip(invalidArgument("relation \"%s\" has no children", x.rel.Name))
			return nil
		}
		stats = s.Columns[k]
	} else if k := slices.IndexFunc(s.Computed, isKey); k >= 0 {
		stats = s.Computed[k].ColumnStatistics
	}
	if s.Columns, s.Computed = slices.DeleteFunc(s.Columns, isColumn), slices.DeleteFunc(s.Computed, isKey); x.clears {
		return nil
	}
	defer x.env.ForMaintenance(x.table.Owner)() // input runs the checks of nested domains
	x.scalars(&stats)
	x.distribution(&stats, t)
	x.elementDistribution(&stats, t.Root())
	if x.rel.Index == nil {
		s.Columns = append(s.Columns, stats)
	} else {
		s.Computed = append(s.Computed, desc.ComputedStatistics{Of: x.rel.OID, ColumnStatistics: stats})
	}
	if !s.Counted() {
		s.Rows = x.env.Statistics(x.snapshot).Rows(x.table.OID)
	}
	return nil
}

func (x *statisticsImport) scalars(c *desc.ColumnStatistics) {
	if n, ok := x.number("null_frac", 0, 1); ok {
		c.NullFraction = n
	}
	if n, ok := x.number("avg_width", 0, math.MaxInt32); ok {
		c.Width = n
	}
	if n, ok := x.number("n_distinct", -1, math.MaxInt64); ok {
		c.Distinct = n
	}
	if n, ok := x.number("correlation", -1, 1); ok {
		c.Correlation = &n
	}
}

func (x *statisticsImport) distribution(c *desc.ColumnStatistics, t *types.Type) {
	if x.both("most_common_vals", "most_common_freqs") {
		values, n := x.array("most_common_vals", t)
		if frequencies := x.numbers("most_common_freqs", n, 1); n > 0 && frequencies != nil {
			c.Common, c.Frequencies = values, nil
			for _, f := range frequencies[:n] {
				c.Frequencies = append(c.Frequencies, float64(f))
			}
		}
	}
	if x.values["histogram_bounds"] != nil {
		if bounds, n := x.array("histogram_bounds", t); n > 1 {
			c.Bounds = bounds
		} else if n == 1 {
			x.skip(invalidArgument(`argument "histogram_bounds" must have at least 2 elements`))
		}
	}
	if x.both("range_length_histogram", "range_empty_frac") || x.values["range_bounds_histogram"] != nil {
		x.skip(pgerr.Unsupported("restoring range histograms"))
	}
}

func (x *statisticsImport) elementDistribution(c *desc.ColumnStatistics, t *types.Type) {
	common, counts := x.both("most_common_elems", "most_common_elem_freqs"), x.values["elem_count_histogram"] != nil
	elem := types.Text
	if t.IsArray() {
		elem = t.Elem
	} else if t != types.Tsvector && (common || counts) {
		x.skip(invalidArgument("could not determine element type of column %d", c.Column))
		return
	}
	if common {
		values, n := x.array("most_common_elems", elem)
		if frequencies := x.numbers("most_common_elem_freqs", n, 1); n > 0 && frequencies != nil {
			c.Elements, c.ElementFrequencies = values, frequencies
		}
	}
	if counts {
		if histogram := x.numbers("elem_count_histogram", 3, math.MaxInt32); histogram != nil {
			c.ElementCounts = histogram
		}
	}
}
