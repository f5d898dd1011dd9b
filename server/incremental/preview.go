package incremental

import (
	"context"
	"errors"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/dml"
	"datapunk/executor/op"
	"datapunk/internal/pgerr"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/server/incremental/overlay"
	"datapunk/sql/logical"
	"datapunk/sql/stmtenv"
	"datapunk/types"
)

// maxPreviewBytes limits the overlay of a preview, and the changes that a transaction's previews process again.
const maxPreviewBytes = 64 << 20

// errTooLarge says that the pending changes have to be applied before a view is read.
var errTooLarge = errors.New("incremental: too many changes for a preview")

// Snapshot is a kv.View with the changes that were pending when it was taken.
type Snapshot struct {
	kv.View
	pending *delta
}

// Unwrap lets kv.As find the capabilities of the view.
func (s *Snapshot) Unwrap() kv.View { return s.View }

// Attach returns a new view, as a Snapshot if changes are pending.
func (l *Local) Attach(view kv.View) kv.View {
	if l.publish(); l.pending == nil || view == nil {
		return view
	}
	return &Snapshot{view, l.pending}
}

// preview runs circuits over a snapshot without locks, and keeps their writes in an overlay. So a transaction sees its own changes
// in a view, and delays nobody.
type preview struct {
	// env is the environment of the Maintainer that does so, and base its statement environment. See redirect.
	env   Env
	base  stmtenv.Env
	local Local
	txn   overlay.Txn
	// latest and previous are the last results, the second for a statement that is rolled back. They hold under a version of the
	// catalog, and on the versions of some states.
	latest, previous checkpoint
	catalog          uint64
	states           map[uint32]kv.Timestamp
	// repeated is the size of the changes in the overlays that the transaction has had to discard.
	repeated int
}

// checkpoint is an overlay with the effect of a list of changes.
type checkpoint struct {
	txn     overlay.Txn
	applied *delta
}

func (p *preview) reset() {
	*p = preview{env: p.env, base: p.base, local: Local{circuits: p.local.circuits}}
}

// redirect makes p.env a copy of the statement's environment that writes to the overlay, takes no locks and sends no notices.
func (p *preview) redirect(real *Env) {
	p.base, p.env = *real.Env, *real
	p.base.Txn = &p.txn
	p.base.Notice = func(*pgerr.Error) {}
	p.base.LockRelations = func(context.Context, []logical.Use) error { return nil }
	p.env.Env, p.env.previews = &p.base, true
	p.env.Local = func() *Local { return &p.local }
	p.env.ViewOwner = func(snapshot catalog.Snapshot, owner types.OID) AsOwner {
		return p.overlaid(real.ViewOwner(snapshot, owner))
	}
}

// overlaid makes the operators that run as a view's owner write to the overlay.
func (p *preview) overlaid(asOwner AsOwner) AsOwner {
	return func(fixSettings bool, fn func(*op.Env) error) error {
		return asOwner(fixSettings, func(env *op.Env) error {
			if _, done := env.Session.(previewOperators); !done {
				env.Session, env.Tally, env.Backlog, env.PostingLists = previewOperators{env.Session, p}, nil, nil, nil
			}
			env.Txn = &p.txn
			return fn(env)
		})
	}
}

// previewOperators keeps the writers of a preview from leaving a trace.
type previewOperators struct {
	op.Session
	p *preview
}

func (previewOperators) RowCount(uint32, int64, int64, int64) {}

func (o previewOperators) Capture(table *desc.Relation) (dml.Capture, error) {
	return New(&o.p.env).Capture(table)
}

// Open returns the view that a statement owns, and the one through which it reads its relations. If the changes are too large for a
// preview, it applies them and takes another snapshot, unless this one is borrowed. After an error the statement owns nothing.
func (m Maintainer) Open(from *Snapshot, s catalog.Snapshot, uses []logical.Use, borrowed bool, retake func() (kv.View, error)) (own, read kv.View, err error) {
	if !slices.ContainsFunc(uses, func(u logical.Use) bool {
		return isMatView(s, u.Relation) && slices.Contains(from.pending.reached(s), u.Relation)
	}) {
		return from, from.View, nil
	}
	if read, err = m.read(from, s, !borrowed); err == nil || borrowed {
		return from, read, err
	}
	if from.Close(); errors.Is(err, errTooLarge) {
		err = m.Apply()
	}
	if err == nil {
		own, err = retake()
	}
	return own, own, err
}

// WithView calls fn with a view that shows the pending changes of a Snapshot in all incremental views.
func (m Maintainer) WithView(view kv.View, fn func(kv.View) error) error {
	if from, pending := view.(*Snapshot); pending {
		s, err := m.env.Catalog()
		if err == nil {
			view, err = m.read(from, s, false)
		}
		if err != nil {
			return err
		}
	}
	return fn(view)
}

// read returns a Snapshot with its preview. If limited, the error may be errTooLarge.
func (m Maintainer) read(from *Snapshot, s catalog.Snapshot, limited bool) (kv.View, error) {
	l := m.env.Local()
	if l.preview == nil {
		l.preview = new(preview)
	}
	l.publish() // now, since the list is set aside below
	p, pending := l.preview, l.pending
	if p.local.running > 0 { // a function of a view's query reads a view, although it is marked immutable
		return from.View, nil
	}
	if limited && (from.pending.bytes > threshold.MaxPendingViewBytes || p.repeated > maxPreviewBytes) { // first, since rebase walks the new changes
		return nil, errTooLarge
	}
	p.redirect(m.env)
	if err := m.checkSnapshot(from, s); err != nil {
		return nil, err
	} else if err := p.rebase(from, s); err != nil {
		return nil, err
	}
	if p.txn.Txn, p.txn.Base, p.txn.Limit = m.env.Txn, from.View, 0; limited {
		p.txn.Limit = maxPreviewBytes
	}
	l.pending, p.local.pending = nil, from.pending
	err := Maintainer{env: &p.env, locked: true, final: true}.applyAfter(s, p.latest.applied)
	if l.pending = pending; errors.Is(err, overlay.ErrFull) {
		p.repeated += maxPreviewBytes + 1
		return nil, errTooLarge
	} else if err != nil {
		return nil, err
	}
	if p.latest.applied != from.pending {
		p.previous, p.latest = p.latest, checkpoint{p.txn, from.pending}
	}
	return p.txn.Overlaid(), nil
}

// checkSnapshot refuses to subtract the latest rows of a table, as after TRUNCATE, from an older version of a view.
func (m Maintainer) checkSnapshot(from *Snapshot, s catalog.Snapshot) error {
	if !from.pending.latest || m.env.Txn.Options().Isolation == kv.ReadCommitted {
		return nil
	}
	for _, view := range from.pending.views {
		state := catalog.DataflowState(s, view)
		if state == nil {
			continue
		}
		if header, err := m.env.Txn.Latest(m.env.Context(), headerKey(state)); err != nil {
			return err
		} else if header.Found && !header.Own && from.Changed(header) {
			return concurrentMaintenance(s.Relation(view))
		}
	}
	return nil
}

func isMatView(s catalog.Snapshot, oid types.OID) bool {
	r := s.Relation(oid)
	return r != nil && r.Kind == desc.MatView
}

// rebase continues from a checkpoint that has a part of a snapshot's pending changes on the same versions of the views, or else from
// an empty overlay.
func (p *preview) rebase(from *Snapshot, s catalog.Snapshot) error {
	d := from.pending
	for d != nil && d != p.latest.applied && d != p.previous.applied {
		d = d.previous
	}
	valid, states := d != nil && p.catalog == s.Version(), map[uint32]kv.Timestamp{}
	for _, view := range from.pending.reached(s) {
		state := catalog.DataflowState(s, view)
		if state == nil {
			continue
		}
		version, found, err := headerVersion(p.env.Context(), from.View, state)
		if err != nil {
			return err
		} else if !found { // it was built after the snapshot
			return concurrentMaintenance(s.Relation(view))
		}
		if before, known := p.states[state.Storage]; known && before != version {
			valid = false
		}
		states[state.Storage] = version
	}
	if p.catalog, p.states = s.Version(), states; !valid {
		if p.latest.applied != nil {
			p.repeated += p.latest.applied.bytes
		}
		p.latest, p.previous = checkpoint{}, checkpoint{}
	} else if d != p.latest.applied {
		p.latest, p.previous = p.previous, checkpoint{}
	}
	p.txn = p.latest.txn
	return nil
}

// headerVersion returns the commit that last changed a state, or 0 if the transaction has.
func headerVersion(ctx context.Context, view kv.View, state *desc.Relation) (version kv.Timestamp, found bool, err error) {
	scanner := view.Scan(kv.Span{Start: headerKey(state), End: append(headerKey(state), 0)}, kv.ScanOptions{Versions: true, KeysOnly: true, Limit: 1})
	defer scanner.Close()
	var b kv.Batch
	if err := scanner.Next(ctx, &b, 1); err != nil || b.Len() == 0 {
		return 0, false, err
	}
	return b.Versions[0], true, nil
}

// check raises the errors that the pending changes would cause in their views, if a subtransaction could catch them.
func (m Maintainer) check() error {
	l := m.env.Local()
	if l.pending == nil || l.running > 0 || m.env.previews || m.env.ExtensionSession.Depth() == 0 {
		return nil
	}
	s, err := m.env.Catalog()
	if err != nil {
		return err
	}
	m.env.Txn.NextCommand()
	view, err := m.env.Txn.View(m.env.Context())
	if err != nil {
		return err
	}
	defer view.Close()
	if _, err = m.read(&Snapshot{view, l.pending}, s, true); errors.Is(err, errTooLarge) {
		return nil
	}
	return err
}

// ReadHeaders makes a serializable reader of incremental views conflict with all their writers. The rows that it reads are not enough,
// since which writer changes them depends on the order of the commits.
func ReadHeaders(ctx context.Context, s catalog.Snapshot, uses []logical.Use, view kv.View) error {
	for _, u := range uses {
		if !isMatView(s, u.Relation) {
			continue
		}
		if state := catalog.DataflowState(s, u.Relation); state != nil && !queues(s, state) {
			if _, _, err := view.Get(ctx, headerKey(state)); err != nil {
				return err
			}
		}
	}
	return nil
}
