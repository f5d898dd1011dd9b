package clientcopy

import (
	"datapunk/ingest/files"
	"datapunk/ingest/format/tolerate"
	"datapunk/internal/sliceutil"
)

// Column is one that an import loads.
type Column struct{ Name, Type string }

// Columns returns what Inspect has found.
func (x *Import) Columns() []Column {
	return sliceutil.Map(x.columns, func(c *column) Column { return Column{c.name, c.sqlType} })
}

// Sample returns the first rows as Load would send them, with nil for null. It is called after Inspect, instead of Load.
func (x *Import) Sample(limit int) (rows [][]*string, _ error) {
	l := &loader{Import: x, scanner: files.Scan(x.source)}
	defer l.scanner.Close()
	for len(rows) < limit {
		b, err := l.scanner.Batch(limit - len(rows))
		if b == nil {
			return rows, err
		}
		x.enterFile(l.scanner.Origins())
		for i := range b.N {
			if l.notData(b, i, l.scanner.Origins()) != "" {
				continue
			}
			row := make([]*string, len(x.columns))
			for k := range x.columns {
				if text, null, err := l.value(k, b, i); err != nil && !tolerate.Skippable(err) {
					return nil, err
				} else if !null {
					row[k] = new(string(text))
				}
			}
			rows = append(rows, row)
		}
	}
	return rows, nil
}
