package scrub

import (
	"context"
	"errors"
	"slices"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/internal/background"
	"datapunk/internal/clusterversion"
	"datapunk/kv"
	"datapunk/server/maintenance"
	"datapunk/types"
)

// This file checks that the rows of earlier releases are in the right partitions (S4). Each node does so for itself, and the primary
// moves the others.

// placing is the state of a partition that is not yet in record.Placed.
type placing struct {
	// wasWrong says that older snapshots may see misplaced rows.
	wasWrong bool
	// rightSince, if not 0, is a snapshot from which on there are none.
	rightSince kv.Timestamp
	pause      time.Duration
	notBefore  time.Time
}

// hasChangedKey reports whether earlier releases may have routed the rows of a partitioned table otherwise.
func hasChangedKey(c catalog.Snapshot, r *desc.Relation) bool {
	return slices.ContainsFunc(r.Partition.Keys, func(k desc.PartitionKey) bool {
		t := c.Type(k.Type).Root()
		return k.Column == 0 && mayHaveChanged(c, r, k.Expr) ||
			r.Partition.Strategy == 'h' && (t.IsArray() || t.Subtype != nil || t.Kind == types.Composite)
	})
}

// suspectPartition reports whether such a table is above a partition.
func (s *Scrubber) suspectPartition(c catalog.Snapshot, leaf *desc.Relation) bool {
	for r := leaf; leaf.OID < s.record.Old && r != nil && r.Bound != nil; {
		if r = c.Relation(r.Parents[0]); r != nil && r.OID < s.record.Old && hasChangedKey(c, r) {
			return true
		}
	}
	return false
}

type suspectsKey struct{ types.OID }

// Misplaced implements planctx.Options.Misplaced. It may be called beside Run.
func (s *Scrubber) Misplaced(c catalog.Snapshot, table *desc.Relation) bool {
	if s.record.Old == 0 { // it never changes
		return false
	}
	suspects := c.Memo(suspectsKey{table.OID}, func() any {
		return slices.DeleteFunc(slices.Clone(partition.Under(c, table).Leaves), func(r *desc.Relation) bool {
			return !r.HasRows() || !s.suspectPartition(c, r)
		})
	}).([]*desc.Relation)
	if len(suspects) == 0 {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.record.AllPlaced && slices.ContainsFunc(suspects, func(r *desc.Relation) bool { return !s.isPlaced(object{c.Database(), r.OID}) })
}

func (s *Scrubber) isPlaced(o object) bool {
	_, found := slices.BinarySearchFunc(s.record.Placed, o, object.compare)
	return found
}

// isUnplaced reports whether a table is a suspect partition that has not passed. A copy of a database has its own.
func (s *Scrubber) isUnplaced(t subject) bool {
	return !s.record.AllPlaced && s.suspectPartition(t.catalog, t.relation) && !s.isPlaced(t.object())
}

func (s *Scrubber) unplaced() (list []subject) {
	for t := range s.tables() {
		if s.isUnplaced(t) {
			list = append(list, t)
		}
	}
	return list
}

// placeRows checks the suspect partitions, without waiting for idle time. Nodes of an earlier release could still add to their rows.
func (s *Scrubber) placeRows(ctx context.Context) {
	if s.record.Old == 0 || s.record.AllPlaced || s.ClusterVersion() < clusterversion.VerifiesCopies {
		return
	}
	for _, t := range s.unplaced() {
		s.checkPartition(ctx, t)
	}
	if s.unplaced() == nil {
		s.change(func(r *record) { r.Placed, r.AllPlaced = nil, true })
	}
}

// checkPartition does what is due for a partition that has not passed.
func (s *Scrubber) checkPartition(ctx context.Context, t subject) {
	p := s.placing[t.object()]
	if p == nil {
		p = &placing{wasWrong: s.Node.Follows()} // the primary may have moved rows already
		s.placing[t.object()] = p
	}
	if p.rightSince == 0 && !t.database.NoConnect && !s.now().Before(p.notBefore) && ctx.Err() == nil {
		s.place(ctx, t, p)
	}
	if p.rightSince != 0 && (!p.wasWrong || s.Node.DB.Horizon() >= p.rightSince) {
		delete(s.placing, t.object())
		s.change(func(r *record) {
			at, _ := slices.BinarySearchFunc(r.Placed, t.object(), object.compare)
			r.Placed = slices.Insert(r.Placed, at, t.object())
		})
	}
}

// place moves the misplaced rows of a partition. If some must stay, it tries again at growing intervals.
func (s *Scrubber) place(ctx context.Context, t subject, p *placing) {
	var result maintenance.RowRepair
	err := s.inSession(t.database, func(m maintenance.Runner) (err error) {
		result, err = m.PlaceRows(background.Mark(ctx), t.relation)
		return err
	})
	if p.wasWrong = p.wasWrong || result.Repaired > 0 || result.Left != nil; result.Repaired > 0 {
		s.report(ctx, t.rewritten("%v had rows that belong into other partitions, which were moved", t), "")
	}
	switch {
	case err != nil && s.failed(ctx, t, err) == postponed:
		return
	case err == nil && result.Left == nil:
		p.rightSince = s.Node.DB.Visible()
		s.change(func(r *record) {
			r.Findings = slices.DeleteFunc(r.Findings, func(f Finding) bool { return f.object == t.object() && f.Kind == misplaced })
		})
		return
	case err == nil && !errors.Is(result.Left, maintenance.ErrFollower):
		s.report(ctx, t.lasting(misplaced, "Add the missing partition or remove the other cause, or delete the rows. Until then queries "+
			"read all partitions, unique and foreign keys overlook the rows, and a dump needs --load-via-partition-root.",
			"%v keeps rows outside its bounds: %s", t, obstacle(result.Left)), result.Left.Error())
	}
	p.pause = min(max(2*p.pause, s.naptime()), recheckNaps*s.naptime())
	p.notBefore = s.now().Add(p.pause)
}
