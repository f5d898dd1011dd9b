package autoindex

import (
	"context"
	"fmt"
	"maps"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/types"
)

// setUpEvery is how often a database without the job tries to get it. That fails on a follower.
const setUpEvery = time.Minute

// scheduleJob installs the extension in a database that has a workload, and tells the job runner of changed settings.
func (n *node) scheduleJob(s ext.Session, c catalog.Snapshot) {
	name, settings := s.Database(), s.Setting(modeSetting)+s.Setting(intervalSetting)
	db, now := n.database(name.OID), n.host.Now()
	n.mu.Lock()
	due := db.setUpUnder != settings || now.Sub(db.setUpAt) > setUpEvery
	if due {
		db.setUpAt, db.setUpUnder = now, settings
	}
	n.mu.Unlock()
	if d, _ := c.Get(desc.ClassDatabase, name.OID).(*desc.Database); !due || d == nil || d.Template || !creating(n.host) {
		return
	}
	running := engine.SessionOf(s).NodeContext()
	n.workers.Go(func() {
		ctx, cancel := context.WithTimeout(running, setUpEvery)
		defer cancel()
		if raft := n.host.Monitor().Raft(); raft.Member && !raft.Leads {
			return
		}
		if err := ext.WithSession(ctx, n.host, login(name.Name), func(s ext.Session) error { return s.Install(extension) }); err == nil {
			n.host.Jobs().Reload()
		} else if running.Err() == nil {
			n.host.Logf("could not start automatic indexing in database %q: %v", name.Name, err)
		}
	})
}

func listJobs(_ context.Context, h ext.Host, database string) ([]ext.Job, error) {
	job := ext.Job{ID: 1, Name: "automatic indexing", Schedule: ext.Every(interval(h)), Overlap: ext.OverlapSkip, MaxRunning: 1,
		Run: func(ctx context.Context, _ ext.JobRun) (string, error) { return runRound(ctx, h, database) }}
	if !creating(h) {
		job.Paused = modeSetting + " is not create"
	}
	return []ext.Job{job}, nil
}

// round is one run of the job: it reviews the automatic indexes of a database, and then builds new ones.
type round struct {
	*node
	ctx       context.Context
	conn      ext.Conn
	name      ext.Name
	db        *database
	entries   map[entryKey]*entry
	built     int
	replanned map[types.OID]*replanned // by automatic index, as of the start of the round
}

type entryKey struct {
	table      types.OID
	definition string
}

func runRound(ctx context.Context, h ext.Host, database string) (string, error) {
	n, err := nodeOf(h)
	if err != nil || !creating(h) {
		return "", err
	}
	r := &round{node: n, ctx: ctx}
	if r.conn, err = ext.ConnectWorker(ctx, h, login(database), fmt.Sprint("lock_timeout=", lockWait.Milliseconds())); err != nil {
		return "", err
	}
	defer r.conn.Close()
	for _, phase := range []func() error{r.load, r.reviewAll, r.load, r.buildAll} {
		if err := phase(); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("indexes built: %d", r.built), nil
}

// do runs a transaction.
func (r *round) do(fn func(ext.Session, catalog.Snapshot) error) error {
	return r.conn.Do(r.ctx, func(s ext.Session) error {
		c, err := s.Catalog()
		if err != nil {
			return err
		}
		return fn(s, c)
	})
}

// load reads the entries, and forgets what concerns dropped objects.
func (r *round) load() error {
	return r.do(func(s ext.Session, c catalog.Snapshot) error {
		r.name, r.db, r.entries = s.Database(), r.database(s.Database().OID), map[entryKey]*entry{}
		maps.DeleteFunc(r.db.watched, func(oid types.OID, _ *watch) bool { return c.Relation(oid) == nil })
		if _, err := s.System(`DELETE FROM datapunk_auto_index.indexes WHERE relid NOT IN (SELECT oid FROM pg_class)`); err != nil {
			return err
		}
		list, err := readEntries(s, 0)
		countRemoteScans(s, list)
		var automatic []types.OID
		for _, e := range list {
			if r.entries[entryKey{e.table, e.definition}] = e; e.owned(c) != nil {
				automatic = append(automatic, e.oid)
			}
		}
		r.db.automatic.Store(&automatic)
		r.eachStatement(r.name.OID, func(st *statement) { st.endTrialsOutside(automatic) })
		return err
	})
}

// freeBudget is negative if the indexes have outgrown the budget.
func (r *round) freeBudget() int64 {
	free := number(r.host, budgetSetting) << 10
	for _, e := range r.entries {
		free -= e.space()
	}
	return free
}

// room also leaves half of the free disk alone.
func (r *round) room() int64 {
	if disk := r.host.Monitor().Storage(); disk.CapacityBytes > 0 {
		return min(r.freeBudget(), disk.FreeBytes/2)
	}
	return r.freeBudget()
}

func (r *round) buildAll() error {
	chosen, err := r.recommend(r.ctx, request{database: r.name, budget: r.room(), minScore: float64(number(r.host, minScoreSetting)), minCalls: minCalls, infallible: true,
		excluded: func(def *desc.IndexDef) bool {
			e := r.entries[entryKey{def.Table, signature(def)}]
			return e != nil && !e.mayRetry(r.host.Now())
		}})
	for _, c := range chosen {
		for _, l := range c.leaves {
			if err == nil && l.usedBy != nil && l.bytes <= r.room() && creating(r.host) {
				err = r.build(l)
			}
		}
	}
	return err
}
