package dbimport

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
)

// copyHypertable gives the target chunks with the source's bounds, fills and compresses them, and verifies the result.
func (p *postgresImport) copyHypertable(t pgTable) error {
	h := t.hypertable
	converted, err := p.target.value("SELECT 1 FROM pg_partitioned_table WHERE partrelid = $1::regclass", h.name)
	layouts := map[string][]string{} // the chunks of the target to compress
	if converted != "" {
		layouts, err = p.createChunks(h)
	}
	if err != nil {
		return err
	}
	sum, err := p.copyRows(t.name, t.columns, t.query())
	if err != nil {
		return err
	}
	return inOrder(
		func() error { return p.verifyCount(h, sum) },
		func() error { return p.compressChunks(h, layouts) },
		func() error { return p.verifyTable(t, sum) })
}

// createChunks returns those that are compressed in the source by their layout. A hash divides the rows differently in the target, so a
// time range counts as compressed if any of its chunks is, and as created with the last of them.
func (p *postgresImport) createChunks(h *hypertable) (layouts map[string][]string, err error) {
	layouts = map[string][]string{}
	name, compressed := "", false
	for i, c := range h.chunks {
		if i == 0 || c.start != h.chunks[i-1].start {
			if name, err = p.target.value("SELECT _timescaledb_functions.import_chunk($1, $2, $3, $4)", h.name, c.start, c.end, c.created); err != nil {
				return nil, fmt.Errorf("cannot create a chunk of %s: %w", h.name, err)
			}
			compressed = false
		}
		if c.compressed != "" && !compressed && name != "" {
			layouts[c.layout], compressed = append(layouts[c.layout], name), true
		}
	}
	return layouts, nil
}

// compressChunks gives each chunk its own layout, which may be older than the hypertable's, or chosen by TimescaleDB.
func (p *postgresImport) compressChunks(h *hypertable, layouts map[string][]string) error {
	for _, layout := range slices.Sorted(maps.Keys(layouts)) {
		compress := fmt.Sprintf("SELECT count(%s.compress_chunk(relid)) FROM json_array_elements_text(%s) name, pg_partition_tree(name::regclass) WHERE isleaf",
			p.timescale.schema, literal(textutil.JSON(layouts[layout])))
		if err := p.optional("compression of "+h.name, setLayout(h.name, layout)+"; "+compress+"; "+setLayout(h.name, cmp.Or(h.layout, layout))); err != nil {
			return err
		}
	}
	return nil
}

// verifyCount compares the number of rows that TimescaleDB has returned for a hypertable with what its chunks store. They differ if it
// has planned the query with a state of compression that is newer than the snapshot.
func (p *postgresImport) verifyCount(h *hypertable, copied *checksum) error {
	if p.noVerify {
		return nil
	}
	var stored uint64
	for _, c := range h.chunks {
		count := "SELECT (SELECT count(*) FROM ONLY " + c.name + ")"
		if c.compressed != "" {
			count += " + (SELECT coalesce(sum(_ts_meta_count), 0) FROM " + c.compressed + ")"
		}
		text, err := p.source.value(count)
		n, notNumber := strconv.ParseUint(text, 10, 64)
		if err := cmp.Or(err, notNumber); err != nil {
			return err
		}
		stored += n
	}
	if stored != copied.rows {
		return fmt.Errorf("verification of %s failed: its chunks store %d rows, but the source has returned %d\n"+
			"  Pause the source's policies, and check that timescaledb.restoring is off", h.visible(), stored, copied.rows)
	}
	return nil
}

// copyAggregates sets the invalid ranges last, since storing the buckets of one aggregate invalidates those above it.
func (p *postgresImport) copyAggregates() error {
	var finish []string
	for _, h := range p.selectedHypertables() {
		a := h.aggregate
		if a == nil {
			continue
		} else if found, err := p.targetHas(a.name); err != nil {
			return err
		} else if !found { // it has been reported
			continue
		} else if err := p.copyBuckets(h); err != nil {
			return err
		}
		chunks := sliceutil.Map(a.source.chunks, func(c chunk) string { return "[" + c.start + "," + c.end + "]" })
		finish = append(finish, fmt.Sprintf("SELECT _timescaledb_functions.import_state(%s, %s, '[%s]')", literal(a.name), literal(a.invalid), strings.Join(chunks, ",")))
		if a.realTime {
			finish = append(finish, "ALTER MATERIALIZED VIEW "+a.name+" SET (timescaledb.materialized_only = false)")
		}
	}
	return p.target.exec(finish...)
}

func (p *postgresImport) copyBuckets(h *hypertable) error {
	const staging = "pg_temp.datapunk_import_buckets"
	a := h.aggregate
	theirs, ours := a.columns, a.columns
	if a.hidesBucket {
		theirs, ours = theirs+", "+h.time, ours+", "+hiddenBucket
	}
	stored := "SELECT " + ours + " FROM " + a.name
	if err := p.target.exec("CREATE TABLE " + staging + " AS " + stored + " WITH NO DATA"); err != nil {
		return err
	}
	sum, err := p.copyRows(staging, "", "SELECT "+theirs+" FROM "+h.name)
	if err == nil {
		err = cmp.Or(p.verifyCount(h, sum), p.target.exec("INSERT INTO "+a.name+" ("+ours+") TABLE "+staging, "DROP TABLE "+staging))
	}
	if err == nil && slices.ContainsFunc(h.chunks, func(c chunk) bool { return c.compressed != "" }) {
		err = p.optional("compression of "+a.name, p.timescale.call("compress_chunk", literal(a.name)))
	}
	if err != nil {
		return fmt.Errorf("continuous aggregate %s: %w", a.name, err)
	}
	return p.verify(a.name, stored, sum)
}
