package stats

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/executor/tally"
	"datapunk/internal/pgerr"
	"datapunk/server/monitor/tablestats"
)

// BeginProgress records a command that reads all rows of a table, until end is called.
func (b *Backend) BeginProgress(command string, variant int, rel *desc.Relation) (end func()) {
	return b.Progress.Begin(tally.Work{Command: command, Variant: variant, Relation: rel.OID, Storage: rel.Storage})
}

// Progress implements pg_stat_get_progress_info. Details of other roles' commands need pg_read_all_stats.
func (x *Reader) Progress(command string) ([][]any, error) {
	command = strings.ToUpper(command)
	if progressOf[command] == nil {
		return nil, pgerr.Newf(pgerr.InvalidParameterValue, "invalid command name: \"%s\"", command)
	}
	snapshot, err := x.env.Catalog()
	if err != nil {
		return nil, err
	}
	var list [][]any
	for _, b := range x.env.Backends() {
		w := b.Progress.Now()
		if w.Command != command {
			continue
		}
		row := make([]any, 3+len(progressParams{})-1)
		row[0], row[1] = b.PID, b.Database
		if privilege.Inherits(snapshot, x.env.User.OID, b.Role) || privilege.Inherits(snapshot, x.env.User.OID, system.ReadAllStats) {
			row[2] = w.Relation
			params := progressOf[command](w, x.node.extentOf(w))
			for i, p := range params[1:] {
				row[3+i] = p
			}
		}
		list = append(list, row)
	}
	return list, nil
}

// scanExtent is the size of a table and the progress within it. Blocks are estimated from rows.
type scanExtent struct{ rows, blocks, blocksDone int64 }

func (e *Node) extentOf(w tally.Work) (r scanExtent) {
	if w.Storage == 0 {
		return r
	}
	r.rows = max(e.Tables.Rows.Known(w.Storage), w.Rows)
	r.blocks = tablestats.RoundToPages(e.Tables.StorageSize(w.Storage), r.rows > 0) / tablestats.PageSize
	if r.blocksDone = int64(float64(r.blocks) * float64(w.Rows) / float64(max(r.rows, 1))); w.Read {
		r.blocksDone = r.blocks
	}
	return r
}

// progressParams are numbered from 1, as the views have them.
type progressParams [21]int64

var progressOf = map[string]func(tally.Work, scanExtent) progressParams{
	"COPY": func(w tally.Work, _ scanExtent) progressParams {
		return progressParams{1: w.Bytes, 2: w.AllBytes, 3: w.Rows, 4: w.Excluded, 5: int64(w.Variant), 6: int64(w.File), 7: w.Skipped}
	},
	"CREATE INDEX": func(w tally.Work, r scanExtent) progressParams {
		return progressParams{1: int64(w.Variant), 7: int64(w.Index), 10: 2, 11: phase(w, 2, 5), 12: r.rows, 13: w.Rows, 16: r.blocks, 17: r.blocksDone}
	},
	"VACUUM": func(w tally.Work, r scanExtent) progressParams {
		return progressParams{1: phase(w, 1, 2), 2: r.blocks, 3: r.blocksDone, 4: r.blocksDone}
	},
	"ANALYZE": func(w tally.Work, r scanExtent) progressParams {
		return progressParams{1: phase(w, 1, 3), 2: r.blocks, 3: r.blocksDone}
	},
	"CLUSTER": func(w tally.Work, r scanExtent) progressParams {
		return progressParams{1: int64(w.Variant), 2: phase(w, 1, 6), 4: w.Rows, 5: w.Rows, 6: r.blocks, 7: r.blocksDone}
	},
	"BASEBACKUP": func(tally.Work, scanExtent) progressParams { return progressParams{} },
}

// phase returns one number while the table is read, and another afterwards.
func phase(w tally.Work, reading, afterwards int64) int64 {
	if w.Read {
		return afterwards
	}
	return reading
}
