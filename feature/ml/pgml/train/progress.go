package train

import (
	"sync"
	"sync/atomic"
	"time"

	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/feature/ml/pgml/learn"
	"datapunk/feature/ml/pgml/registry"
	"datapunk/types"
)

// activity is a node's trainings.
type activity struct {
	running                       sync.Map // from *progress to *request
	started, ended, failed, spent atomic.Int64
}

// progress is what other sessions see of a run.
type progress struct {
	pid                int64
	database, role     types.OID
	began              time.Time
	phase              atomic.Value
	rowsRead, fitsDone atomic.Int64
	env                *learn.Env
}

func startProgress(s ext.Session, r *request) (*progress, error) {
	rows, err := s.System("SELECT pg_backend_pid()")
	if err != nil {
		return nil, err
	}
	p := &progress{pid: rows[0].Int(0), database: s.Database().OID, role: s.User().OID, began: s.Host().Now(), env: &learn.Env{Context: s.Context()}}
	p.phase.Store("reading")
	a := registry.State[activity](s.Host())
	a.started.Add(1)
	a.running.Store(p, r)
	return p, nil
}

func (p *progress) finish(h ext.Host, succeeded bool) {
	a := registry.State[activity](h)
	a.running.Delete(p)
	a.spent.Add(int64(h.Now().Sub(p.began)))
	if a.ended.Add(1); !succeeded {
		a.failed.Add(1)
	}
}

// listProgress shows the runs in this database of the roles whose privileges the caller has.
func listProgress(s ext.Session, _ ext.Row) (rows []ext.Row, err error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	for key, value := range registry.State[activity](s.Host()).running.Range {
		p, r := key.(*progress), value.(*request)
		if p.database == s.Database().OID && (s.Superuser() || privilege.Inherits(snapshot, s.User().OID, p.role)) {
			rows = append(rows, ext.Row{p.pid, r.project.Name, r.algorithm, p.began, p.phase.Load(), p.rowsRead.Load(),
				p.fitsDone.Load(), len(r.search.candidates)*r.search.folds + 1, p.env.Done.Load(), p.env.Total.Load()})
		}
	}
	return rows, nil
}

var metricSets = []ext.MetricSet{{Name: "datapunk_ml_training", Rows: metricRows, Metrics: []ext.Metric{
	ext.Gauge.Named("running", "Calls of pgml.train in progress."),
	ext.Counter.Named("runs_total", "Calls of pgml.train that have ended."),
	ext.Counter.Named("failures_total", "Calls of pgml.train that failed or were cancelled."),
	ext.Counter.Named("seconds_total", "Time spent in pgml.train."),
}}}

func metricRows(s ext.Session) ([]ext.Row, error) {
	a := registry.State[activity](s.Host())
	ended := a.ended.Load()
	return []ext.Row{{a.started.Load() - ended, ended, a.failed.Load(), time.Duration(a.spent.Load())}}, nil
}
