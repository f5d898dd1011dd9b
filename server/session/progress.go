package session

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/executor/tally"
	"datapunk/internal/pgerr"
)

// working notes a command that reads all rows of a table, until end is called.
func (s *Session) working(command string, variant int, rel *desc.Relation) (end func()) {
	return s.progress.Begin(tally.Work{Command: command, Variant: variant, Relation: rel.OID, Storage: rel.Storage})
}

// indexing is which of the commands that fill an index runs: CREATE INDEX or REINDEX, each also CONCURRENTLY.
func (s *Session) indexing() int {
	if n := s.nodeNow.GetReindexStmt(); n != nil {
		for _, p := range n.Params {
			if p.GetDefElem().Defname == "concurrently" {
				return 4
			}
		}
		return 3
	}
	if s.nodeNow.GetIndexStmt().GetConcurrent() {
		return 2
	}
	return 1
}

// progress is pg_stat_get_progress_info. Of the work of others, only those who may read all statistics see more than that it is there.
func (x state) progress(command string) ([][]any, error) {
	command = strings.ToUpper(command)
	if progressOf[command] == nil {
		return nil, pgerr.Newf(pgerr.InvalidParameterValue, "invalid command name: \"%s\"", command)
	}
	snapshot, err := x.s.snapshot()
	if err != nil {
		return nil, err
	}
	var list [][]any
	for _, s := range x.sessions() {
		w := s.progress.Now()
		if w.Command != command {
			continue
		}
		row := make([]any, 3+len(progressParams{})-1)
		row[0], row[1] = s.pid, s.database.OID
		if privilege.Inherits(snapshot, x.s.user.OID, s.login.OID) || privilege.Inherits(snapshot, x.s.user.OID, system.ReadAllStats) {
			row[2] = w.Relation
			params := progressOf[command](w, x.s.engine.reached(w))
			for i, p := range params[1:] {
				row[3+i] = p
			}
		}
		list = append(list, row)
	}
	return list, nil
}

// reach is how large the table of some work is, and how far the work has come in it. Blocks are reckoned by the rows.
type reach struct{ rows, blocks, blocksDone int64 }

func (e *Engine) reached(w tally.Work) (r reach) {
	if w.Storage == 0 {
		return r
	}
	r.rows = max(e.counts.known(w.Storage), w.Rows)
	r.blocks = inBlocks(e.storageSize(w.Storage), r.rows > 0) / pageSize
	if r.blocksDone = int64(float64(r.blocks) * float64(w.Rows) / float64(max(r.rows, 1))); w.Read {
		r.blocksDone = r.blocks
	}
	return r
}

// progressParams are numbered from 1, as the views have them.
type progressParams [21]int64

var progressOf = map[string]func(tally.Work, reach) progressParams{
	"COPY": func(w tally.Work, _ reach) progressParams {
		return progressParams{1: w.Bytes, 2: w.AllBytes, 3: w.Rows, 4: w.Excluded, 5: int64(w.Variant), 6: int64(w.File)}
	},
	"CREATE INDEX": func(w tally.Work, r reach) progressParams {
		return progressParams{1: int64(w.Variant), 7: int64(w.Index), 10: 2, 11: phase(w, 2, 5), 12: r.rows, 13: w.Rows, 16: r.blocks, 17: r.blocksDone}
	},
	"VACUUM": func(w tally.Work, r reach) progressParams {
		return progressParams{1: phase(w, 1, 2), 2: r.blocks, 3: r.blocksDone, 4: r.blocksDone}
	},
	"ANALYZE": func(w tally.Work, r reach) progressParams {
		return progressParams{1: phase(w, 1, 3), 2: r.blocks, 3: r.blocksDone}
	},
	"CLUSTER": func(w tally.Work, r reach) progressParams {
		return progressParams{1: int64(w.Variant), 2: phase(w, 1, 6), 4: w.Rows, 5: w.Rows, 6: r.blocks, 7: r.blocksDone}
	},
	"BASEBACKUP": func(tally.Work, reach) progressParams { return progressParams{} },
}

// phase is one number while the table is read, and another afterwards.
func phase(w tally.Work, reading, afterwards int64) int64 {
	if w.Read {
		return afterwards
	}
	return reading
}
