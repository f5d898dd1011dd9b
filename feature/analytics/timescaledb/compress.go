package timescaledb

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/safesql"
)

// isCompressed includes the chunks of earlier releases, which have column segments beside their rows.
func isCompressed(chunk *desc.Relation) bool {
	return chunk.Compressed() || partition.Parameter(chunk.Options, "datapunk.columnar") == "on"
}

// chunksOf returns the chunks of a hypertable in the order of time. An aggregate is its own chunk.
func chunksOf(c catalog.Snapshot, r *desc.Relation) (chunks []*desc.Relation) {
	if isAggregate(r) {
		return []*desc.Relation{r}
	} else if partition.Automatic(r) {
		for _, oid := range partition.Of(c, r).Ranges() {
			chunks = append(chunks, partition.Under(c, c.Relation(oid)).Leaves...)
		}
	}
	return chunks
}

// hypertableOf is the inverse of chunksOf. It returns nil for a relation that is no chunk.
func hypertableOf(c catalog.Snapshot, chunk *desc.Relation) *desc.Relation {
	if isAggregate(chunk) {
		return chunk
	}
	for r := chunk; r.Bound != nil && chunk.Partition == nil; {
		if r = c.Relation(r.Parents[0]); partition.Automatic(r) {
			return r
		}
	}
	return nil
}

// needsCompression reports whether a chunk has rows outside its column segments.
func needsCompression(s ext.Session, c catalog.Snapshot, chunk *desc.Relation) (bool, error) {
	if !chunk.Compressed() {
		return true, nil
	}
	rows, err := s.System("SELECT changed_rows FROM pg_datapunk.compression($1::oid::regclass)", chunk.OID)
	if rows != nil || err != nil {
		return err == nil && rows[0].Int(0) > 0, err
	}
	return hasRows(s, c, chunk)
}

// compressChunk is set_compressed(chunk, wanted, how to report that it is so already, recompress).
func compressChunk(s ext.Session, args ext.Row) (any, error) {
	chunk, c, err := ext.Relation(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	table, wanted, report, recompress := hypertableOf(c, chunk), args.Bool(1), args.Text(2), args.Bool(3)
	if table == nil {
		return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a chunk", chunk.Name)
	} else if err := privilege.Relation(chunk).Owned(c, s.User().OID); err != nil {
		return nil, err
	} else if wanted && partition.Parameter(table.Options, partition.CompressibleParameter) == "off" {
		return nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "compression not enabled on \"%s\"", table.Name).
			WithHint("Enable it with ALTER TABLE ... SET (timescaledb.compress).")
	}
	needed, state := isCompressed(chunk), "not"
	if wanted {
		state = "already"
		if needed, err = needsCompression(s, c, chunk); err != nil {
			return nil, err
		}
	}
	switch {
	case needed || recompress:
		return args[0], setCompressed(s, c, table, chunk, wanted)
	case report == "error":
		return nil, pgerr.Newf(pgerr.DuplicateObject, "chunk \"%s\" is %s compressed", chunk.Name, state)
	case report == "notice":
		notice(s, "chunk \"%s\" is %s compressed", chunk.Name, state)
	}
	return args[0], nil
}

// setCompressed rewrites a chunk. It keeps the layout with which it was compressed in its own parameters.
func setCompressed(s ext.Session, c catalog.Snapshot, table, chunk *desc.Relation, wanted bool) error {
	reset, set := safesql.Text("datapunk.columnar"), []string(nil)
	if table != chunk {
		reset = safesql.Text("datapunk.columnar, datapunk.segmentby, datapunk.orderby")
		for _, name := range []string{desc.SegmentByParameter, desc.OrderByParameter} {
			if value := partition.Parameter(table.Options, name); value != "" {
				set = append(set, name+"="+value)
			}
		}
	} else if wanted {
		if err := makeWindowed(s, chunk.OID); err != nil {
			return err
		}
	}
	if !wanted {
		return run(s, safesql.Format("ALTER TABLE %s RESET (datapunk.compressed, %s)", ext.RelationName(c, chunk), reset).String())
	}
	return run(s, safesql.Format("ALTER TABLE %s RESET (%s), SET (%s)", ext.RelationName(c, chunk), reset, safesql.Options(append(set, desc.CompressedParameter+"=on"))).String())
}

// compressionOptions are the parameters of a statement. A list is nil if it is not given.
type compressionOptions struct {
	enabled            bool
	segmentBy, orderBy *string
}

// apply stores them. The order always ends with the time, newest first.
func (o compressionOptions) apply(s ext.Session, c catalog.Snapshot, r *desc.Relation) error {
	if !o.enabled {
		if o.segmentBy != nil || o.orderBy != nil {
			return invalid("segmentby and orderby cannot be set while compression is turned off")
		} else if slices.ContainsFunc(chunksOf(c, r), isCompressed) {
			return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "cannot disable compression on \"%s\", which has compressed chunks", r.Name)
		}
		return run(s, safesql.Format("ALTER TABLE %s RESET (datapunk.segmentby, datapunk.orderby), SET (datapunk.compressible = 'off')", ext.RelationName(c, r)).String())
	}
	if o.segmentBy == nil {
		o.segmentBy = new(partition.Parameter(r.Options, desc.SegmentByParameter))
	}
	if o.orderBy == nil {
		o.orderBy = new(partition.Parameter(r.Options, desc.OrderByParameter))
	}
	orderBy := *o.orderBy
	if n := timeColumn(c, r); n != 0 {
		time := r.Columns[n-1].Name
		if !slices.ContainsFunc(slices.Concat(sortKeys(*o.segmentBy), sortKeys(orderBy)), func(k sortKey) bool { return k.column == time }) {
			if orderBy != "" {
				orderBy += ", "
			}
			orderBy += format.QuoteIdent(time) + " DESC"
		}
	}
	return setParameters(s, c, r, onOff(partition.CompressibleParameter, true), desc.SegmentByParameter+"="+*o.segmentBy, desc.OrderByParameter+"="+orderBy)
}

type sortKey struct {
	column           string
	desc, nullsFirst bool
}

// sortKeys parses the value of segmentby or orderby. ALTER TABLE reports an invalid one.
func sortKeys(list string) (keys []sortKey) {
	statements, err := parser.Parse("SELECT ORDER BY " + list)
	if err != nil {
		return nil
	}
	for _, node := range statements[0].Node.GetSelectStmt().GetSortClause() {
		by := node.GetSortBy()
		if fields := by.Node.GetColumnRef().GetFields(); len(fields) == 1 {
			descending := by.SortbyDir == pg.SortByDir_SORTBY_DESC
			keys = append(keys, sortKey{fields[0].GetString_().GetSval(), descending,
				by.SortbyNulls == pg.SortByNulls_SORTBY_NULLS_FIRST || descending && by.SortbyNulls != pg.SortByNulls_SORTBY_NULLS_LAST})
		}
	}
	return keys
}

// layoutColumns returns the rows of compression_settings for a relation.
func layoutColumns(s ext.Session, args ext.Row) (rows []ext.Row, _ error) {
	c, err := s.Catalog()
	if err != nil || c.Relation(types.OID(args.Int(0))) == nil {
		return nil, err
	}
	options := c.Relation(types.OID(args.Int(0))).Options
	for i, k := range sortKeys(partition.Parameter(options, desc.SegmentByParameter)) {
		rows = append(rows, ext.Row{k.column, i + 1, nil, nil, nil})
	}
	for i, k := range sortKeys(partition.Parameter(options, desc.OrderByParameter)) {
		rows = append(rows, ext.Row{k.column, nil, i + 1, !k.desc, k.nullsFirst})
	}
	return rows, nil
}
