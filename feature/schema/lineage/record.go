package lineage

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"maps"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/planner/plan"
	"datapunk/sql/logical"
	"datapunk/types"
)

// maxTemporaryColumns bounds the columns of temporary tables whose sources a session remembers.
const maxTemporaryColumns = 10_000

var commands = map[logical.Command]string{logical.Insert: "INSERT", logical.Update: "UPDATE", logical.Delete: "DELETE", logical.Merge: "MERGE"}

func tracking(setting func(string) string) bool { return setting(trackSetting) == "on" }

// write is the lineage of a statement that changes tables, or the definition of a view. It is immutable.
type write struct {
	command string
	flows   flows
	view    types.OID // instead of flows
	digest  [sha256.Size]byte
}

func newWrite(command string, f flows, view types.OID) *write {
	text, _ := json.Marshal([]any{f.edges(command), view}) // plain data
	return &write{command, f, view, sha256.Sum256(text)}
}

// planWrite attaches an observer to the plan of a statement that derives data from other datasets. The common statements of OLTP,
// whose values come from parameters and from the row itself, get none.
func planWrite(s ext.Session, p ext.Planning, next ext.Planner) (*plan.Plan, error) {
	made, err := next(p)
	changes := func(c *logical.CTE) bool { return c.Changes }
	if q := p.Query; err != nil || !p.ByRole || p.ExplainOnly || q.Change == nil && !slices.ContainsFunc(q.CTEs, changes) {
		return made, err
	}
	t := newTracer(p.Catalog)
	if _, err := t.statement(p.Query); err != nil {
		stateOf(s.Host()).droppedWrites.Add(1)
		return made, nil
	}
	if o := newObserver(s, p.Catalog, t); o != nil {
		made.Observers = append(made.Observers, o)
	}
	return made, nil
}

// observer passes the executions of a plan to the session's recorder.
type observer struct {
	recorder  *recorder
	write     *write
	temporary map[types.OID]bool // the temporary tables that it reads or writes
}

func newObserver(s ext.Session, snapshot catalog.Snapshot, t *tracer) *observer {
	o, derives := &observer{temporary: map[types.OID]bool{}}, false
	note := func(n node) {
		if r := snapshot.Relation(n.OID); n.Class == relationClass && r != nil && r.Persistence == desc.Temp {
			o.temporary[n.OID] = true
		}
	}
	for to, from := range t.writes {
		note(to)
		for source := range from {
			note(source.From)
			derives = derives || source.From.dataset() != to.dataset()
		}
	}
	if !derives {
		return nil
	}
	o.recorder, o.write = recorderOf(s), newWrite(commands[t.command], t.writes, 0)
	return o
}

func (*observer) CountsRows() bool { return false }

func (o *observer) Executed(e *plan.Execution) (stale bool) {
	if e.Complete {
		o.recorder.add(o.throughTemporary())
	}
	return false
}

// throughTemporary remembers the sources of the temporary tables that the statement writes, and returns its other writes, with the
// temporary tables that they read replaced by their sources.
func (o *observer) throughTemporary() *write {
	if len(o.temporary) == 0 {
		return o.write
	}
	r, permanent := o.recorder, flows{}
	if len(r.temporary) > maxTemporaryColumns {
		clear(r.temporary)
	}
	isTemporary := func(n node) bool { return n.Class == relationClass && o.temporary[n.OID] }
	for to, from := range o.write.flows {
		from = resolve(from, func(n node) (sources, bool) {
			if !isTemporary(n) {
				return nil, false
			}
			return r.temporary[n], true
		})
		if isTemporary(to) {
			r.temporary.add(to, from, identity)
		} else if len(from) > 0 {
			permanent[to] = from
		}
	}
	if len(permanent) == 0 {
		return nil
	}
	return newWrite(o.write.command, permanent, 0)
}

// announceViews has events made of the views that a statement has created or replaced.
func announceViews(s ext.Session, c *ext.DDLCommand) error {
	if c.Scripted || !tracking(s.Setting) {
		return nil
	}
	for _, id := range c.Changed {
		r, old := c.After.Relation(id.OID), c.Before.Relation(id.OID)
		if id.Class == desc.ClassRelation && r != nil && r.Kind == desc.ViewKind && r.Persistence != desc.Temp &&
			(old == nil || old.View == nil || old.View.Query != r.View.Query) {
			recorderOf(s).add(newWrite("CREATE VIEW", nil, r.OID))
		}
	}
	return nil
}

// recorder holds the writes of a session's transaction until it commits. It is an ext.Participant.
type recorder struct {
	session   ext.Session
	pending   map[runKey]*pendingRun
	temporary flows // into the session's temporary tables
}

type pendingRun struct {
	run
	depth int // of the outermost subtransaction in which it has run
}

func recorderOf(s ext.Session) *recorder {
	return s.State(extension, func() ext.SessionState {
		return &recorder{session: s, pending: map[runKey]*pendingRun{}, temporary: flows{}}
	}).(*recorder)
}

func (r *recorder) add(w *write) {
	if w == nil {
		return
	}
	s := r.session
	key := runKey{s.Database(), s.User(), w.digest}
	switch {
	case r.pending[key] != nil:
	case len(r.pending) < maxPendingRuns:
		r.pending[key] = &pendingRun{run{runKey: key, write: w, searchPath: s.Setting("search_path")}, s.Depth()}
	default:
		stateOf(s.Host()).droppedWrites.Add(1)
	}
}

func (r *recorder) PreCommit(ctx context.Context) error {
	var runs []run
	for _, p := range r.pending {
		runs = append(runs, p.run)
	}
	if host := r.session.Host(); runs != nil {
		r.session.OnCommit(func() { stateOf(host).committed(ctx, runs) })
	}
	return nil
}

// PrePrepare lets the transaction be prepared. Its writes are not recorded.
func (r *recorder) PrePrepare() error { return nil }

func (r *recorder) Release(_ context.Context, depth int) {
	for _, p := range r.pending {
		p.depth = min(p.depth, depth)
	}
}

func (r *recorder) RollbackTo(_ context.Context, depth int) {
	maps.DeleteFunc(r.pending, func(_ runKey, p *pendingRun) bool { return p.depth > depth })
}

func (r *recorder) End(context.Context) { clear(r.pending) }
func (r *recorder) Shareable()          {}
func (r *recorder) Close()              {}
