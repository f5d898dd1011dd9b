package backfill

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/distribution"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/bind"
	"datapunk/types"
)

// An online rewrite runs ordinary DDL several times, each time in a subtransaction (decision 091). Rewrite then only
// records what it was asked to do and leaves the table empty, so an attempt holds its locks briefly. The first attempt
// fails with ErrNotCopied, and the caller has the rows copied while writers go on (online_copy.go). A later attempt finds
// the copy, applies the last changes under its lock, and adopts the copy's storages.

// The results of an attempt that has to be repeated.
var (
	ErrNotCopied = pgerr.New(pgerr.ObjectNotInPrerequisiteState, "the table has not been copied yet")
	ErrBacklog   = pgerr.New(pgerr.ObjectNotInPrerequisiteState, "the copy of the table is too far behind")
)

// Online is the state of one online rewrite, across its attempts.
type Online struct {
	// Committed is the catalog as other sessions see it, and Written reports whether the transaction has written rows of
	// a storage. A table whose rows other sessions cannot see is rewritten at once.
	Committed catalog.Snapshot
	Written   func(storage uint32) bool
	// HighestRow returns an upper bound of the row counter of a storage on all nodes.
	HighestRow func(storage uint32) (uint64, error)
	// Refusal, if not nil, is returned instead of deferring a rewrite.
	Refusal error
	// Scripted is set if an attempt has several statements. The caller then calls Adopt itself, and vouches for the
	// foreign keys that it adds before. A table that cannot be copied online is rewritten at once.
	Scripted bool
	// MaxBacklog is the number of changed rows that Adopt may apply while writers wait.
	MaxBacklog int
	Copies     []*Copy

	plans     []*rewritePlan // of the current attempt
	deferring bool
	adopted   bool
	globals   map[kv.StorageID]*globalCheck // by the storages of the copies' indexes; nil until the copies are filled
}

// rewritePlan describes what the statements of an attempt do to the rows of one table.
type rewritePlan struct {
	stages []rewriteStage
	checks []types.OID // the CHECK constraints to validate
	// The remaining fields are set by Adopt.
	final       *desc.Relation
	indexes     []*desc.Relation // those with a storage of their own
	placed      bool             // the table is distributed, or in its database's Raft group
	runner      *Runner          // binds in the catalog of the attempt, even after its rollback
	fingerprint uint64
}

// rewriteStage is one call of Rewrite.
type rewriteStage struct {
	from, to *desc.Relation
	changes  *Changes
}

func (p *rewritePlan) source() *desc.Relation { return p.stages[0].from }

// Begin starts an attempt.
func (o *Online) Begin() { o.plans, o.deferring, o.adopted = nil, true, false }

// Adopted reports whether the last attempt has adopted the copies.
func (o *Online) Adopted() bool { return o.adopted }

// End ends an attempt.
func (o *Online) End() { o.deferring = false }

func (o *Online) planOf(table types.OID) *rewritePlan {
	if o == nil {
		return nil
	}
	if i := slices.IndexFunc(o.plans, func(p *rewritePlan) bool { return p.source().OID == table }); i >= 0 {
		return o.plans[i]
	}
	return nil
}

// Rewrites reports whether the current attempt rewrites a table online. o may be nil.
func (o *Online) Rewrites(table types.OID) bool { return o.planOf(table) != nil }

// RowStorage returns the storage that has the rows of a table, which is the old one until Adopt. o may be nil.
func (o *Online) RowStorage(r *desc.Relation) uint32 {
	if p := o.planOf(r.OID); p != nil && o.deferring {
		return p.source().Storage
	}
	return r.Storage
}

// Deferring reports whether a table is empty only because its rewrite has been deferred. o may be nil.
func (o *Online) Deferring(r *desc.Relation) bool { return o.RowStorage(r) != r.Storage }

// deferRewrite records a rewrite, and reports whether the caller must leave the new storage empty.
func (x *Runner) deferRewrite(old, r *desc.Relation, changes *Changes) (bool, error) {
	o := x.Online
	if o == nil || !o.deferring {
		return false, nil
	}
	p := o.planOf(r.OID)
	seen := o.Committed.Relation(r.OID)
	if p == nil && (seen == nil || seen.Storage != old.Storage || o.Written(old.Storage) ||
		!r.HasRows() || r.Partition != nil || r.Persistence == desc.Temp) {
		return false, nil
	}
	if kind := offlineKind(seen, r, changes); kind != "" {
		if o.Scripted && p == nil {
			return false, nil
		}
		return false, pgerr.Unsupported("rewriting %s online", kind).WithHint("Turn datapunk.online_rewrite off.")
	}
	if o.Refusal != nil {
		return false, o.Refusal
	}
	if p == nil {
		p = &rewritePlan{}
		o.plans = append(o.plans, p)
	}
	p.stages = append(p.stages, rewriteStage{old, r, changes})
	return true, nil
}

// offlineKind names what keeps a table from being copied online, or returns "".
func offlineKind(committed, r *desc.Relation, changes *Changes) string {
	switch {
	case changes != nil && changes.Reshape != nil:
		return "a table that stores values of a changed row type"
	case distribution.SpecOf(committed) != distribution.SpecOf(r):
		return "a table whose distribution changes"
	}
	return ""
}

// deferCheck has the copy validate a CHECK constraint, if the table's rewrite has been deferred.
func (x *Runner) deferCheck(r *desc.Relation, c *desc.Check) {
	if x.Online.Deferring(r) {
		p := x.Online.planOf(r.OID)
		p.checks = append(p.checks, c.OID)
	}
}

// Adopt gives each table whose rewrite was deferred the storages of its copy. The transaction must have locked the
// tables against writers.
func (x *Runner) Adopt() error {
	o := x.Online
	if o == nil || !o.deferring || o.plans == nil {
		return nil
	}
	frozen, missing := x.frozen(), false
	for _, p := range o.plans {
		if err := p.complete(frozen); err != nil {
			return err
		}
		if o.Written(p.final.Storage) {
			return pgerr.Unsupported("writing to table \"%s\" within its online rewrite", p.final.Name)
		}
		c := o.copyFor(p)
		missing = missing || c == nil || c.view == nil
	}
	if o.deferring = false; missing {
		return ErrNotCopied
	}
	left := o.MaxBacklog
	for _, p := range o.plans {
		changed, err := o.copyFor(p).backlog(left + 1)
		if err != nil {
			return err
		} else if left -= changed; left < 0 {
			return ErrBacklog
		}
	}
	for _, p := range o.plans {
		c := o.copyFor(p)
		if err := c.applyLatest(); err != nil {
			return err
		}
		if err := x.swap(p, c); err != nil {
			return err
		}
	}
	err := x.validateGlobals()
	o.adopted = err == nil
	return err
}

// CatchUp applies the changes that were committed since the last call, if the tables have been copied.
func (o *Online) CatchUp() error {
	if len(o.Copies) == 0 || slices.ContainsFunc(o.Copies, func(c *Copy) bool { return c.view == nil }) {
		return nil
	}
	for _, c := range o.Copies {
		if err := c.catchUp(); err != nil {
			return err
		}
	}
	return o.narrowGlobals()
}

func (o *Online) copyFor(p *rewritePlan) *Copy {
	if i := slices.IndexFunc(o.Copies, func(c *Copy) bool { return c.Fingerprint == p.fingerprint }); i >= 0 {
		return o.Copies[i]
	}
	return nil
}

// frozenCatalog is a Catalog whose snapshot no longer changes.
type frozenCatalog struct {
	Catalog
	snapshot catalog.Snapshot
}

func (c frozenCatalog) Snapshot() catalog.Snapshot { return c.snapshot }

// frozen returns a runner that keeps the present catalog.
func (x *Runner) frozen() *Runner {
	f, snapshot := *x, x.Writer.Snapshot()
	f.Writer, f.Online = frozenCatalog{x.Writer, snapshot}, nil
	f.Binder = func() *bind.Binder {
		b := x.Binder()
		b.Catalog = snapshot
		return b
	}
	return &f
}

// complete reads the table's final definition, and computes a fingerprint of everything that determines the content of
// its copy. That leaves out the OIDs and storages that an attempt allocates.
func (p *rewritePlan) complete(x *Runner) error {
	snapshot := x.Writer.Snapshot()
	if p.runner, p.final = x, snapshot.Relation(p.source().OID); p.final == nil {
		return pgerr.Unsupported("dropping a table during its online rewrite")
	}
	p.placed = distribution.Placed(x.Txn, p.source()) || distribution.Placed(x.Txn, p.final)
	parts := []any{p.source().OID, p.source().Storage, valueLayout(p.final), p.final.Compressed(), distribution.SpecOf(p.final), p.placed}
	used := definitions{snapshot: snapshot, found: map[string]any{}}
	used.addNeeds(p.final)
	for _, s := range p.stages {
		parts = append(parts, valueLayout(s.from), valueLayout(s.to))
		if c := s.changes; c != nil {
			for _, text := range c.Exprs {
				used.addNeeds(&desc.Relation{Checks: []desc.Check{{Expr: text}}})
			}
			if parts = append(parts, c.Exprs); c.Added != 0 {
				parts = append(parts, s.to.Columns[c.Added-1].Default, s.to.Columns[c.Added-1].Sequence)
			}
		}
	}
	for _, c := range p.validated() {
		parts = append(parts, c.Expr)
	}
	for _, oid := range p.final.Indexes {
		index := snapshot.Relation(oid)
		if oid != p.final.Primary {
			p.indexes = append(p.indexes, index)
		}
		used.addNeeds(index)
		def := *index.Index
		def.Parent = 0
		if parts = append(parts, oid == p.final.Primary, def, index.Options); p.final.ExclusionConstraint(oid) != nil {
			parts = append(parts, p.final.ExclusionConstraint(oid).Operators)
		}
	}
	text, err := json.Marshal(append(parts, used.found))
	p.fingerprint = xxhash.Sum64(text)
	return err
}

// definitions collects the users' types and functions that a copy is computed with. Nothing locks them between attempts.
type definitions struct {
	snapshot catalog.Snapshot
	found    map[string]any
}

func (d definitions) addNeeds(o desc.Object) {
	for _, need := range o.Needs() {
		d.add(need.On.Class, need.On.OID)
	}
}

func (d definitions) add(class, oid types.OID) {
	key := fmt.Sprint(class, "/", oid)
	if _, seen := d.found[key]; seen || oid < desc.FirstUser || class != desc.ClassType && class != desc.ClassProc {
		return
	}
	o := d.snapshot.Get(class, oid)
	if d.found[key] = o; o != nil {
		d.addNeeds(o)
	}
	if t := d.snapshot.Type(oid); class == desc.ClassType && t != nil {
		if t.Elem != nil {
			d.add(class, t.Elem.OID)
		}
		for _, f := range t.Fields {
			d.found[fmt.Sprint(key, "/", f.Number)] = []any{f.Type.OID, f.Mod, f.Under}
			d.add(class, f.Type.OID)
		}
	}
}

// valueLayout returns the properties of a table's columns that affect its stored values.
func valueLayout(r *desc.Relation) []desc.Column {
	layout := make([]desc.Column, len(r.Columns))
	for i, c := range r.Columns {
		layout[i] = desc.Column{Type: c.Type, Mod: c.Mod, Collation: c.Collation, NotNull: c.NotNull, Dropped: c.Dropped, Missing: c.Missing,
			DroppedFields: c.DroppedFields}
	}
	return layout
}

// validated returns the CHECK constraints that each copied row must satisfy.
func (p *rewritePlan) validated() []desc.Check {
	return slices.DeleteFunc(slices.Clone(p.final.Checks), func(c desc.Check) bool { return c.NotEnforced || !slices.Contains(p.checks, c.OID) })
}

// withStorages returns the final descriptors of the table and of all its indexes, on the storages of a copy.
func (p *rewritePlan) withStorages(c *Copy) (r *desc.Relation, indexes []*desc.Relation) {
	r = p.final.Clone()
	r.Storage = uint32(c.RowStorage)
	for i, index := range p.indexes {
		index = index.Clone()
		index.Storage, index.Since = uint32(c.IndexStorages[i]), desc.Pending
		indexes = append(indexes, index)
	}
	if r.Primary != 0 {
		primary := p.runner.Writer.Snapshot().Relation(r.Primary).Clone()
		primary.Storage = r.Storage
		indexes = append(indexes, primary)
	}
	return r, indexes
}

// swap replaces the empty storages of a table and its indexes by those of its copy.
func (x *Runner) swap(p *rewritePlan, c *Copy) error {
	r, indexes := p.withStorages(c)
	if r.Before == nil { // older snapshots find no rows, as after any rewrite, instead of a partial copy
		r.Before = &desc.FormerStorage{Storage: p.final.Storage}
	}
	x.Txn.DropStorage(c.MapStorage)
	x.Txn.DropStorage(kv.StorageID(p.final.Storage))
	for _, index := range p.indexes {
		x.Txn.DropStorage(kv.StorageID(index.Storage))
	}
	for _, changed := range append(indexes, r) {
		if err := x.Writer.Put(x.Context, changed); err != nil {
			return err
		}
	}
	highest, err := x.Online.HighestRow(uint32(c.Source))
	if err == nil {
		_, err = x.Counters.NextRow(x.Context, r.Storage, max(c.NumberOffset+highest, 1))
	}
	if err != nil {
		return err
	}
	x.Counters.RowCount(r.Storage, c.rows, 0, 0)
	if c.rows == 0 || len(r.Indexes) == 0 {
		return nil
	}
	stored, _ := x.Writer.Snapshot().Get(desc.ClassStatistics, r.OID).(*desc.Statistics)
	return x.Writer.Put(x.Context, stored.Recounted(r.OID, float64(c.rows)))
}
