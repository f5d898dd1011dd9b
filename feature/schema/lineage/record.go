package lineage

import (
	"context"
	"crypto/sha256"
	"maps"
	"slices"
	"uuid"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/textutil"
	"datapunk/planner/plan"
	"datapunk/sql/logical"
	"datapunk/types"
)

var commands = map[logical.Command]string{logical.Insert: "INSERT", logical.Update: "UPDATE", logical.Delete: "DELETE", logical.Merge: "MERGE"}

func tracking(setting func(string) string) bool { return setting(trackSetting) == "on" }

// write is what a statement has for the writer: its lineage, the definition of a view, a rename, or imported edges. It is immutable.
type write struct {
	command  string
	flows    flows
	records  []record // the edges of flows, and the bypasses of views
	view     types.OID
	renaming *renaming
	imported int
	digest   [sha256.Size]byte
}

func (w write) sealed() *write {
	w.digest = sha256.Sum256([]byte(textutil.JSON([]any{w.records, w.view, w.renaming, w.imported})))
	return &w
}

// pruneRequest counts edges that the writer has not stored itself toward the next check of the limit.
func pruneRequest(imported int) *write { return write{imported: imported}.sealed() }

// traced are the flows of a statement, and the same with views replaced by their sources. The latter outlast the views.
type traced struct{ flows, behindViews flows }

// newWrite returns nil if there are no edges. names has those of the sources.
func newWrite(c catalog.Snapshot, command string, t traced, names map[node]name) *write {
	w, seen := write{command: command, flows: t.flows}, map[edge]bool{}
	for i, f := range []flows{t.flows, t.behindViews} {
		for _, e := range f.edges(command) {
			// The definition of a materialized view has its edges while it exists.
			target := c.Relation(e.To.OID)
			r := record{edge: e, Bypass: i > 0 || target != nil && target.Kind == desc.MatView}
			r.From, r.To = unshadowed(c, e.From), unshadowed(c, e.To)
			if m, found := nameOf(c, r.From); found {
				r.Names = []name{m}
			} else if m, found := names[r.From]; found {
				r.Names = []name{m}
			}
			if r.From != r.To && !seen[r.edge] {
				seen[r.edge], w.records = true, append(w.records, r)
			}
		}
	}
	if w.records == nil {
		return nil
	}
	return w.sealed()
}

// unshadowed replaces the shadow column of an online migration by its original, which will get its values.
func unshadowed(c catalog.Snapshot, n node) node {
	if n.Class != relationClass || n.Column == 0 || !exists(c, n) {
		return n
	}
	columns := c.Relation(n.OID).Columns
	for i := 0; i < len(columns) && columns[n.Column-1].Shadow; i++ {
		if columns[i].InRowType() && columns[n.Column-1].Shadows(&columns[i]) {
			n.Column = int16(i + 1)
		}
	}
	return n
}

// planWrite attaches an observer to the plan of a statement that derives data from other datasets or columns. The common statements of
// OLTP, whose values come from parameters and from the assigned column itself, get none.
func planWrite(s ext.Session, p ext.Planning, next ext.Planner) (*plan.Plan, error) {
	made, err := next(p)
	changes := func(c *logical.CTE) bool { return c.Changes }
	if q := p.Query; err != nil || !p.ByRole || p.ExplainOnly || q.Change == nil && !slices.ContainsFunc(q.CTEs, changes) {
		return made, err
	}
	o, err := newObserver(s, p.Catalog, p.Query)
	if err != nil {
		stateOf(s.Host()).droppedWrites.Add(1)
	} else if o != nil {
		made.Observers = append(made.Observers, o)
	}
	return made, nil
}

// observer passes the executions of a plan to the session's recorder.
type observer struct {
	recorder *recorder
	write    *write
	// These replace write if the statement reads or writes temporary relations.
	command   string
	traced    traced
	temporary map[types.OID]bool
}

func newObserver(s ext.Session, c catalog.Snapshot, q *logical.Query) (*observer, error) {
	t := newTracer(c)
	t.generated = flows{}
	if _, err := t.statement(q); err != nil {
		return nil, err
	}
	o, derives := &observer{command: commands[t.command], traced: traced{t.writes, t.writes}, temporary: map[types.OID]bool{}}, false
	if t.readsViews {
		behind := newTracer(c)
		behind.throughViews = true
		if _, err := behind.statement(q); err == nil { // else it is too complex
			o.traced.behindViews = behind.writes
		}
	}
	note := func(n node) {
		if r := c.Relation(n.OID); n.Class == relationClass && r != nil && r.Persistence == desc.Temp {
			o.temporary[n.OID] = true
		}
	}
	for _, f := range []flows{o.traced.flows, o.traced.behindViews} {
		for to, from := range f {
			note(to)
			for source := range from {
				note(source.From)
				derives = derives || source.From.dataset() != to.dataset()
			}
		}
	}
	if !derives { // a path may still lead from one of the table's columns to another
		within := betweenColumns(t.writes)
		if o.traced = (traced{within, within}); len(within) == 0 {
			return nil, nil
		}
	}
	// The definition of a generated column has its edges only while the table exists.
	o.traced.behindViews = withGenerated(o.traced.behindViews, t.generated, func(node) bool { return true })
	o.traced.flows = withGenerated(o.traced.flows, t.generated, func(n node) bool { return o.temporary[n.OID] })
	if o.recorder = recorderOf(s); len(o.temporary) == 0 {
		o.write, o.traced = newWrite(c, o.command, o.traced, nil), traced{}
		if o.write != nil && !derives {
			o.write.command = "" // it makes no event
		}
	}
	return o, nil
}

// betweenColumns returns the flows from a column into another one.
func betweenColumns(f flows) flows {
	out := flows{}
	for to, from := range f {
		for s := range from {
			if to.Column != 0 && s.From.Column != 0 && s.From != to {
				out.add(to, only(s.From, s.Kind), identity)
			}
		}
	}
	return out
}

// withGenerated adds the flows that continue through the definitions of some generated columns. It does not change f.
func withGenerated(f, definitions flows, wanted func(node) bool) flows {
	if len(definitions) == 0 {
		return f
	}
	out := maps.Clone(f)
	for to, from := range definitions {
		out[to] = maps.Clone(f[to])
		for base := range from {
			if wanted(to) {
				out.add(to, f[base.From], base.Kind)
			}
		}
		if len(out[to]) == 0 {
			delete(out, to)
		}
	}
	return out
}

func (*observer) CountsRows() bool { return false }

func (o *observer) Executed(e *plan.Execution) (stale bool) {
	switch {
	case !e.Complete:
	case len(o.temporary) == 0:
		o.recorder.add(o.write)
	default:
		o.recorder.add(o.throughTemporary())
	}
	return false
}

// afterDDL has events made of the views that a statement has created or replaced, and passes on the new names of relations.
func afterDDL(s ext.Session, c *ext.DDLCommand) error {
	tracks := tracking(s.Setting)
	if c.Scripted || !tracks && c.After.Find(desc.Lookup{Class: desc.ClassExtension, Name: storeExtension}) == nil {
		return nil
	}
	noteNames := func(r *desc.Relation) {
		old := c.Before.Relation(r.OID)
		if old == nil || r.Persistence == desc.Temp || relationTypes[r.Kind] == "" {
			return
		}
		if was, now := renamingOf(c.Before, old), renamingOf(c.After, r); now.differs(was) {
			recorderOf(s).add(write{renaming: now}.sealed())
		}
	}
	for _, id := range c.Changed {
		switch o := c.After.Get(id.Class, id.OID).(type) {
		case *desc.Relation:
			if old := c.Before.Relation(o.OID); tracks && o.Kind == desc.ViewKind && o.Persistence != desc.Temp &&
				(old == nil || old.View == nil || old.View.Query != o.View.Query) {
				recorderOf(s).add(write{command: "CREATE VIEW", view: o.OID}.sealed())
			}
			noteNames(o)
		case *desc.Schema:
			if old := c.Before.Schema(o.OID); old == nil || old.Name == o.Name {
				continue
			}
			for member := range c.After.All(desc.ClassRelation) {
				if r := member.(*desc.Relation); r.Schema == o.OID {
					noteNames(r)
				}
			}
		}
	}
	return nil
}

// recorder holds the writes of a session's transaction until it commits. It is an ext.Participant.
type recorder struct {
	session   ext.Session
	pending   map[runKey]*pendingRun
	count     int // of the runs so far
	temporary temporaryTables
}

type pendingRun struct {
	run
	depth int // of the outermost subtransaction in which it has run
}

func recorderOf(s ext.Session) *recorder {
	return s.State(extension, func() ext.SessionState {
		return &recorder{session: s, pending: map[runKey]*pendingRun{}}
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
		r.count++
		r.pending[key] = &pendingRun{run{runKey: key, write: w, searchPath: s.Setting("search_path"), order: r.count}, s.Depth()}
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
		commit := stateOf(host).committing(runs)
		r.session.OnCommit(func() { stateOf(host).committed(ctx, commit) })
	}
	return nil
}

// PrePrepare stores the edges in the transaction, since nothing tells of its commit. It makes no events.
func (r *recorder) PrePrepare() error {
	var records []record
	s, id := r.session, ""
	for _, p := range r.pending {
		for _, e := range p.write.records {
			if id == "" {
				id = uuid.NewV4().String()
			}
			e.LastRun, e.Prepared = s.Host().Now(), id
			records = append(records, e)
		}
	}
	if records = distinct(records); records == nil {
		return nil
	}
	request := run{runKey: runKey{database: s.Database()}, write: pruneRequest(len(records))}
	stateOf(s.Host()).committed(s.Context(), &commit{runs: []run{request}})
	if installed, err := ext.Installed(s, storeExtension); err != nil {
		return err
	} else if installed && s.Setting("transaction_read_only") != "on" { // it may be set after a write
		return tableStore{s}.insert(records)
	}
	return sharedStore{s}.put(records)
}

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
