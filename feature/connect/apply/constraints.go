package apply

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/op"
	"datapunk/ext/engine"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/format"
)

// mode says which referential actions run.
type mode int

const (
	following mode = iota // those that the source's log omits, and those on tables that it does not have
	unchecked             // only the latter
	replacing             // none, since a row that goes may come back
	modes
)

const allActions = op.OnDelete | op.OnUpdate

// constraints has the arguments of engine.Session.Replay.
type constraints struct {
	byMode  [modes]map[types.OID]op.Actions
	ordered bool     // the order of changes matters across tables
	related []string // names of the foreign keys to and from Applier.Related
	// unordered has, by parent, the foreign keys whose actions could reach rows that are newer than the change.
	unordered map[*table][]*desc.ForeignKey
}

func (a *Applier) setMode(m mode) error {
	if a.constraints == nil {
		if err := a.findConstraints(); err != nil {
			return err
		}
	}
	a.mode = m
	engine.SessionOf(a.s).Replay(a.constraints.byMode[m])
	return nil
}

// asSourceDid runs fn with the foreign keys as the source had them for a record.
func (a *Applier) asSourceDid(r *record.Record, fn func() error) error {
	m := following
	if r.Unchecked || r.Op == record.Truncate {
		m = unchecked
	}
	if err := a.setMode(m); err != nil {
		return err
	}
	if m == unchecked && a.Strict && a.s.Superuser() {
		return engine.SessionOf(a.s).WithSettings([]string{"session_replication_role=replica"}, fn)
	}
	return fn()
}

func (a *Applier) findConstraints() error {
	c, err := a.s.Catalog()
	if err != nil {
		return err
	}
	a.constraints = &constraints{unordered: map[*table][]*desc.ForeignKey{}}
	for m := range modes {
		a.constraints.byMode[m] = map[types.OID]op.Actions{}
	}
	writers := map[types.OID]*table{} // nil for a related table
	for _, oid := range a.Related {
		if r := c.Relation(oid); r != nil {
			for _, member := range r.InheritanceTree(c) {
				writers[member.OID] = nil
			}
		}
	}
	for _, t := range a.tables {
		for _, member := range t.Loader.Target.InheritanceTree(c) {
			writers[member.OID] = t
		}
	}
	for oid, t := range writers {
		if t != nil {
			a.constraints.addTable(c, c.Relation(oid), writers)
			a.constraints.ordered = a.constraints.ordered || t.Shared || t.Loader.Transform != ""
		}
	}
	for _, t := range a.tables {
		if err := t.checkCascades(writers); err != nil {
			return err
		}
	}
	return nil
}

func (k *constraints) add(oid types.OID, suppressed [modes]op.Actions) {
	for m := range modes {
		k.byMode[m][oid] = suppressed[m]
	}
}

func (k *constraints) addTable(c catalog.Snapshot, r *desc.Relation, writers map[types.OID]*table) {
	for _, u := range r.Uniques {
		if u.Deferrable {
			k.add(u.OID, [modes]op.Actions{})
		}
	}
	for _, oid := range r.Triggers {
		if trigger := c.Get(desc.ClassTrigger, oid).(*desc.TriggerDef); trigger.Deferrable {
			k.add(trigger.Constraint, [modes]op.Actions{})
		}
		k.ordered = true
	}
	for _, oid := range append(slices.Clip(r.References), r.OID) {
		child := c.Relation(oid)
		for i := 0; child != nil && i < len(child.ForeignKeys); i++ {
			if f := &child.ForeignKeys[i]; oid == r.OID || f.Target == r.OID {
				k.addForeignKey(child, f, writers)
			}
		}
	}
}

// addForeignKey leaves a key to or from a local table immediate, so that it rejects single rows.
func (k *constraints) addForeignKey(r *desc.Relation, f *desc.ForeignKey, writers map[types.OID]*table) {
	child, childWritten := writers[r.OID]
	parent, parentWritten := writers[f.Target]
	defined := actionsOf(f.OnDelete, f.OnUpdate)
	if childWritten && parent != nil && !parent.logged && !parent.IgnoreCascades && (child == nil || !parent.Transactional) {
		k.unordered[parent] = append(k.unordered[parent], f)
	}
	switch {
	case !parentWritten:
	case !childWritten:
		k.byMode[replacing][f.OID] = allActions
	case child == nil || parent == nil:
		k.add(f.OID, [modes]op.Actions{allActions &^ defined, allActions &^ defined, allActions})
		k.related = append(k.related, f.Name)
	default:
		var needed op.Actions
		if !child.logged || child.IgnoreCascades {
			needed = defined
		} else if i := slices.IndexFunc(child.Source.Cascades, func(c record.Cascade) bool { return Repeats(r, f, c) }); i >= 0 {
			needed = actionsOf(child.Source.Cascades[i].OnDelete, child.Source.Cascades[i].OnUpdate)
		}
		k.add(f.OID, [modes]op.Actions{allActions &^ needed, allActions, allActions})
		k.ordered = k.ordered || needed != 0
	}
}

// actionsOf returns the actions that change rows.
func actionsOf(onDelete, onUpdate byte) (actions op.Actions) {
	if strings.IndexByte("cnd", onDelete) >= 0 {
		actions |= op.OnDelete
	}
	if strings.IndexByte("cnd", onUpdate) >= 0 {
		actions |= op.OnUpdate
	}
	return actions
}

// Repeats reports whether a foreign key of the target does what one of the source does.
func Repeats(r *desc.Relation, f *desc.ForeignKey, c record.Cascade) bool {
	return slices.EqualFunc(columnNames(r, f.Columns), c.Columns, strings.EqualFold) &&
		cmp.Or(c.OnDelete, f.OnDelete) == f.OnDelete && cmp.Or(c.OnUpdate, f.OnUpdate) == f.OnUpdate
}

// checkCascades makes sure that the target repeats the changes which the source's log omits.
func (t *table) checkCascades(writers map[types.OID]*table) error {
	if !t.logged || t.IgnoreCascades {
		return nil
	}
	r := t.Loader.Target
	for _, c := range t.Source.Cascades {
		if !slices.ContainsFunc(r.ForeignKeys, func(f desc.ForeignKey) bool { return writers[f.Target] != nil && !f.NotEnforced && Repeats(r, &f, c) }) {
			return pgerr.Newf(pgerr.FeatureNotSupported, "the source's log omits the changes that foreign key \"%s\" cascades to \"%s\"", c.Name, r.Name).
				WithHint("Give the target the same foreign key, and carry both tables in one pipeline or set the foreign table's option ignore_cascades.")
		}
	}
	return nil
}

// Dangling reports whether rows violate a foreign key between the targets, which later changes may satisfy. Finish would fail.
func (a *Applier) Dangling() (bool, error) {
	if a.constraints == nil || len(a.constraints.byMode[following]) == 0 {
		return false, nil
	}
	for _, t := range a.tables {
		if err := t.flushDeletions(); err != nil {
			return false, err
		}
	}
	if err := a.setMode(replacing); err != nil {
		return false, err
	}
	err := a.s.Try(engine.SessionOf(a.s).CheckDeferred)
	if pgerr.Is(err, pgerr.ForeignKeyViolation) {
		return !slices.Contains(a.constraints.related, pgerr.Of(err).Constraint), a.setMode(following)
	}
	return false, cmp.Or(err, a.setMode(following))
}

// relatedWait is how long a transaction waits for the rows of a related table.
const relatedWait = 5 * time.Second

func (a *Applier) checkConstraints() error {
	host := a.s.Host()
	if err := a.setMode(replacing); err != nil {
		return err
	}
	for deadline := host.Now().Add(relatedWait); ; {
		err := a.s.Try(engine.SessionOf(a.s).CheckDeferred)
		switch {
		case !pgerr.Is(err, pgerr.ForeignKeyViolation):
			return err
		case !slices.Contains(a.constraints.related, pgerr.Of(err).Constraint):
			e := pgerr.Of(err)
			return e.WithHint("The source does not enforce this constraint, or the other row was rejected. Repair the row, or run ALTER TABLE %s.%s DROP CONSTRAINT %s.",
				format.QuoteIdent(e.Schema), format.QuoteIdent(e.Table), format.QuoteIdent(e.Constraint))
		case host.Now().After(deadline) || !host.Sleep(a.s.Context(), 50*time.Millisecond):
			return pgerr.Of(err).WithHint("Another pipeline loads the other table. If it does not catch up, carry both in one with datapunk.add_pipeline_table.")
		}
	}
}
