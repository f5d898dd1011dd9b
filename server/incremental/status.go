package incremental

import (
	"context"
	"encoding/binary"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/executor/op"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/incremental/dataflow"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// The header of a state has the time of the last maintenance, and then the reason why the view is stale, if it is.
const timeBytes = 8

var errRedefined = pgerr.New(pgerr.ObjectNotInPrerequisiteState, "a column, view, function, policy or mask that its query uses has changed")

func headerKey(state *desc.Relation) []byte {
	return dataflow.Prefix(kv.StorageID(state.Storage), dataflow.HeaderSection)
}

func staleReason(header []byte) string { return string(header[min(timeBytes, len(header)):]) }

func (m Maintainer) putHeader(state *desc.Relation, reason string) error {
	return m.env.Txn.Put(headerKey(state), append(binary.BigEndian.AppendUint64(nil, uint64(m.env.Now())), reason...))
}

// isTransient reports whether an error may pass without a change of the view or its data.
func isTransient(err error) bool {
	e, ok := err.(*pgerr.Error)
	return !ok || e.Code == pgerr.LockNotAvailable || slices.Contains([]string{"08", "25", "40", "53", "57", "58"}, string(e.Code[:2]))
}

func reasonFor(e *pgerr.Error) string { return string(e.Code) + ": " + e.Message }

// Invalidate makes a view stale: it is neither maintained nor readable until it is refreshed. If cause may pass by itself, it is returned instead.
func (m Maintainer) Invalidate(view types.OID, cause error) error {
	if isTransient(cause) {
		return cause
	}
	e := pgerr.Of(cause)
	snapshot, state, err := m.lock(view)
	if state == nil || err != nil {
		return err
	}
	header, err := m.env.Txn.Latest(m.env.Context(), headerKey(state))
	if reason := staleReason(header.Value); err != nil || reason == reasonFor(e) || reason == reasonFor(errRedefined) && snapshot.Relation(view).KeepsDropped() {
		return err
	}
	warning := pgerr.Newf(pgerr.Warning, "materialized view \"%s\" is stale, and cannot be read: %s", snapshot.Relation(view).Name, e.Message)
	warning.Severity = "WARNING"
	m.env.Notice(warning)
	if err := m.putHeader(state, reasonFor(e)); err != nil || m.env.previews || inBranch(snapshot) {
		return err
	}
	return m.startRecovery()
}

// jobsExtension has the jobs that recover stale views (feature/analytics/incremental).
const jobsExtension = "datapunk_incremental"

func (m Maintainer) startRecovery() error {
	if ext.Find(jobsExtension) == nil {
		return nil
	}
	x, l := m.env.ExtensionSession, m.env.Local()
	x.OnCommit(x.Host().Jobs().Reload)
	l.installing = true
	defer func() { l.installing = false }()
	return x.Install(jobsExtension)
}

// Status returns when a view was last maintained, when its oldest queued change was made (0 if there is none), and why it is stale.
func (m Maintainer) Status(state *desc.Relation) (maintained, oldest datetime.Timestamp, reason string, err error) {
	ctx := m.env.Context()
	view, err := m.env.Txn.View(ctx)
	if err != nil {
		return 0, 0, "", err
	}
	defer view.Close()
	header, _, err := view.Get(ctx, headerKey(state))
	if len(header) < timeBytes || err != nil {
		return 0, 0, "", err
	}
	oldest, err = oldestQueued(ctx, view, state)
	return datetime.Timestamp(binary.BigEndian.Uint64(header)), oldest, staleReason(header), err
}

func oldestQueued(ctx context.Context, view kv.View, state *desc.Relation) (oldest datetime.Timestamp, err error) {
	queue := queueSpan(state)
	scanner := view.Scan(queue, kv.ScanOptions{KeysOnly: true, Limit: 1})
	defer scanner.Close()
	var first kv.Batch
	if err = scanner.Next(ctx, &first, 1); first.Len() > 0 {
		oldest = datetime.Timestamp(binary.BigEndian.Uint64(first.Key(0)[len(queue.Start):]))
	}
	return oldest, err
}

// Recover implements engine.Maintainer. A refresh blocks the writers of the tables, so the query has to succeed without that first.
func (m Maintainer) Recover(oid types.OID) error {
	if err := m.env.LockRelation(oid, kv.AccessShare); err != nil {
		return err
	}
	s, err := m.env.Catalog()
	if err != nil || catalog.DataflowState(s, oid) == nil {
		return err
	}
	view, state := s.Relation(oid), catalog.DataflowState(s, oid)
	_, _, reason, err := m.Status(state)
	if reason == "" || err != nil {
		return err
	}
	d, err := m.describe(s, view)
	if err != nil {
		return err
	} else if view.KeepsDropped() && (reason == reasonFor(errRedefined) || d.Fingerprint != state.Dataflow.Fingerprint) {
		return errRedefined // what it has saved was computed by the former definition
	} else if err := m.tryQuery(s, view, d); err != nil {
		return err
	} else if _, err := m.Refresh(oid, false); err != nil {
		return err
	}
	return m.Apply() // an immediate view over this one may fail too
}

func (m Maintainer) tryQuery(s catalog.Snapshot, view *desc.Relation, d *desc.Dataflow) error {
	for _, f := range d.Feeds {
		for _, r := range membersOf(s, f) {
			if err := m.env.LockRelation(r.OID, kv.AccessShare); err != nil {
				return err
			}
		}
	}
	if latest, err := m.env.Catalog(); err != nil {
		return err
	} else if latest.Version() != s.Version() {
		return catalog.ConcurrentUpdateError()
	}
	return m.env.ViewOwner(s, view.Owner)(true, func(*op.Env) error {
		_, query, err := m.bind(s, view)
		if err != nil {
			return err
		}
		run, err := m.env.PlanFragment(s, query)
		if err != nil {
			return err
		}
		return run(func(*vector.Batch) error { return nil })
	})
}

// causedByDefinition reports whether a reason for being stale is one that DDL removes, such as a missing privilege.
func causedByDefinition(reason string) bool {
	return strings.HasPrefix(reason, "42") || strings.HasPrefix(reason, string(pgerr.FeatureNotSupported))
}

// findSource returns the first of an incremental view and those that feed it whose state satisfies a test, or nil.
func findSource(s catalog.Snapshot, view types.OID, test func(state *desc.Relation) (bool, error)) (*desc.Relation, error) {
	if !isMatView(s, view) {
		return nil, nil
	}
	state := catalog.DataflowState(s, view)
	if state == nil {
		return nil, nil
	} else if found, err := test(state); found || err != nil {
		return s.Relation(view), err
	}
	for _, f := range state.Dataflow.Feeds {
		if found, err := findSource(s, f.Table, test); found != nil {
			return found, err
		}
	}
	return nil, nil
}

// StaleSource implements engine.Maintainer.
func (m Maintainer) StaleSource(s catalog.Snapshot, view types.OID) (*desc.Relation, error) {
	return findSource(s, view, func(state *desc.Relation) (bool, error) {
		_, _, reason, err := m.Status(state)
		return reason != "", err
	})
}

// CheckReadable refuses the incremental views that lack changes in a snapshot and are not about to get them. The error does not
// give the cause, which may quote a value.
func (m Maintainer) CheckReadable(ctx context.Context, s catalog.Snapshot, uses []logical.Use, snapshot kv.View) error {
	for _, u := range uses {
		if !isMatView(s, u.Relation) || m.env.Local().materializing == u.Relation {
			continue
		}
		_, err := findSource(s, u.Relation, func(state *desc.Relation) (bool, error) { return false, checkState(ctx, s, state, snapshot) })
		if err != nil {
			return err
		}
	}
	return nil
}

func checkState(ctx context.Context, s catalog.Snapshot, state *desc.Relation, snapshot kv.View) error {
	view := s.Relation(state.Dataflow.View)
	if header, _, err := snapshot.Get(ctx, headerKey(state)); err != nil {
		return err
	} else if staleReason(header) != "" {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "materialized view \"%s\" is stale", view.Name).
			WithHint("%s", engine.StaleHint(s))
	}
	database, _ := s.Get(desc.ClassDatabase, s.Database()).(*desc.Database)
	if !state.Dataflow.Deferred || !inBranch(s) && privilege.MayRunWorkers(s, s.Role(view.Owner), database) == nil {
		return nil
	}
	if oldest, err := oldestQueued(ctx, snapshot, state); oldest == 0 || err != nil {
		return err
	}
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "materialized view \"%s\" has queued changes that no job applies", view.Name).
		WithDetail("Jobs run neither in a branch nor for an owner who may not connect.").WithHint("Call datapunk.catch_up.")
}
