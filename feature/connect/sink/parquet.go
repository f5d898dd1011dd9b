package sink

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ingest/format"
	"datapunk/ingest/format/parquet"
	"datapunk/types"
	"datapunk/types/datetime"
	pgformat "datapunk/types/format"
	"datapunk/types/vector"
)

// maxFileBytes is about how much uncompressed data a file has.
const maxFileBytes = 64 << 20

// parquetSink writes files that are named by the LSN of their first change. Where a file ends depends only on the changes and on the
// stored end of the round. So a repeated round writes the same files, and each change is in one file.
type parquetSink struct {
	put   func(name string, data []byte) error
	style *pgformat.Context

	parts   int // of the snapshot
	name    string
	columns []format.Column
	checks  []func(*vector.Vector, int) error // by column
	batch   *vector.Batch
	bytes   int
	file    bytes.Buffer
	writer  format.Writer // nil between files
}

var metadata = []format.Column{{Name: "_op", Type: types.Text, Mod: -1}, {Name: "_lsn", Type: types.Int8, Mod: -1},
	{Name: "_committed_at", Type: types.Timestamptz, Mod: -1}}

func (p *parquetSink) send(from *origin, change *ext.Change) error {
	columns, numbers := slices.Clone(metadata), columnsOf(change.Relation, nil)
	if p.writer != nil && change.Relation.Bound != nil { // partitions may order their columns differently, and still share a file
		p.reorder(change.Relation, numbers)
	}
	for _, n := range numbers {
		c := &change.Relation.Columns[n-1]
		t := cmp.Or(from.values.Env.Names.TypeByOID(c.Type), types.Text)
		if row := current(change); row != nil {
			t = row[n-1].Type
		}
		columns = append(columns, format.Column{Name: fileColumn(c.Name), Type: t, Mod: c.Mod})
	}
	if p.writer == nil || !slices.Equal(columns, p.columns) || p.bytes >= maxFileBytes {
		if err := p.begin(change, columns); err != nil {
			return err
		}
	}
	for _, c := range from.split(change) {
		if err := p.add(from, c, numbers); err != nil {
			return err
		}
	}
	return nil
}

// fileColumn returns a column's name in a file, where it must differ from the metadata.
func fileColumn(name string) string {
	if slices.ContainsFunc(metadata, func(c format.Column) bool { return c.Name == strings.TrimRight(name, "_") }) {
		return name + "_"
	}
	return name
}

// reorder sorts column numbers by their places in the open file.
func (p *parquetSink) reorder(table *desc.Relation, numbers []int16) {
	places := make(map[string]int, len(p.columns))
	for i, c := range p.columns {
		places[c.Name] = i - len(p.columns) // negative, so that new columns come last
	}
	place := func(n int16) int { return places[fileColumn(table.Columns[n-1].Name)] }
	slices.SortStableFunc(numbers, func(a, b int16) int { return place(a) - place(b) })
}

func (p *parquetSink) begin(first *ext.Change, columns []format.Column) (err error) {
	if err := p.flush(); err != nil {
		return err
	}
	if p.name = fmt.Sprintf("%016X.parquet", first.LSN); first.Op == snapshotOp {
		p.parts++
		p.name = fmt.Sprintf("%016X-snapshot-%06d.parquet", first.LSN, p.parts)
	}
	p.columns, p.checks, p.batch, p.bytes = columns, nil, &vector.Batch{}, 0
	for _, c := range columns {
		p.checks = append(p.checks, parquet.Checker(c, p.style))
		p.batch.Cols = append(p.batch.Cols, vector.New(c.Type, vector.Size))
	}
	p.writer, err = parquet.Format{}.Write(&p.file, columns, &format.Request{Values: p.style, Interrupt: p.style.Interrupt})
	return err
}

func (p *parquetSink) add(from *origin, c *ext.Change, numbers []int16) error {
	b, row := p.batch, current(c)
	for i := 0; row != nil && i < len(numbers); i++ {
		if err := p.checks[len(metadata)+i](row[numbers[i]-1], 0); err != nil && causedByValue(err) {
			return from.rejects.add(from.identify(c), c.Relation.ColumnName(numbers[i]), err)
		}
	}
	b.Cols[0].SetString(b.N, debeziumOps[c.Op])
	vector.Of[int64](b.Cols[1])[b.N] = int64(c.LSN)
	vector.Of[int64](b.Cols[2])[b.N] = int64(datetime.TimestampOf(c.Time))
	for i, n := range numbers {
		if out := b.Cols[len(metadata)+i]; row == nil {
			out.SetNull(b.N)
		} else {
			out.Set(b.N, row[n-1], 0)
			if out.Phys() == types.Bytes && !out.Null(b.N) {
				p.bytes += out.Len(b.N)
			}
		}
	}
	p.bytes += 8 * len(b.Cols)
	if b.N++; b.N < vector.Size && b.HeapBytes() < vector.MaxBytes {
		return nil
	}
	return p.writeBatch()
}

func (p *parquetSink) writeBatch() error {
	b := p.batch
	if b.N == 0 {
		return nil
	}
	err := p.writer.Write(b)
	for _, v := range b.Cols {
		v.Init(v.Type, vector.Size)
	}
	b.N = 0
	return err
}

func (p *parquetSink) flush() error {
	if p.writer == nil {
		return nil
	}
	if err := cmp.Or(p.writeBatch(), p.writer.Close()); err != nil {
		return err
	}
	data := p.file.Bytes()
	p.writer, p.batch, p.file = nil, nil, bytes.Buffer{}
	return p.put(p.name, data)
}

func (p *parquetSink) close() {}
