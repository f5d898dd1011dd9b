package backup

import (
	"context"
	"encoding/json"
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/server/node/identity"
)

// ownerName is the object that names the only database which may write to a target or remove from it (K7).
const ownerName = "writers/owner"

// Owner is the database that a target belongs to.
type Owner struct {
	identity.ID
	// Retirements tell the members of a cluster that was replaced by a forced recovery that they must stop.
	Retirements []byte `json:"retirements,omitempty"`
}

// ownership is what a target says about its owner. The ID is zero for an empty target, and for one that predates owners.
type ownership struct {
	Owner
	recorded bool   // ownerName is intact; otherwise the ID comes from the newest manifest that has one
	used     bool   // the target has an owner or backups
	line     string // of the newest backup, if no owner is recorded
}

func (t *Target) ownership(ctx context.Context) (o ownership, err error) {
	if err = t.readJSON(ctx, ownerName, &o.Owner); !isDamage(err) {
		o.recorded, o.used = err == nil, err == nil
		return o, err
	}
	names, err := t.names(ctx, backupsFolder)
	o.used = len(names) > 0
	for _, name := range slices.Backward(names) {
		m, err := t.manifest(ctx, name)
		if isDamage(err) {
			continue
		} else if err != nil {
			return o, err
		}
		if o.line == "" {
			o.line = m.Line
		}
		if o.ID = m.Owner; o.ID != (identity.ID{}) {
			break
		}
	}
	return o, err
}

// Owner returns the ID of the target's owner. It is zero if that is not known.
func (t *Target) Owner(ctx context.Context) (identity.ID, error) {
	o, err := t.ownership(ctx)
	return o.ID, err
}

// HasBackups reports whether the target has at least one backup.
func (t *Target) HasBackups(ctx context.Context) (bool, error) {
	names, err := t.names(ctx, backupsFolder)
	return len(names) > 0, err
}

// admits reports whether a database, whose archive has the given line, may write to the target.
func (o ownership) admits(self identity.State, line string) bool {
	owner := o.ID
	if owner == (identity.ID{}) {
		if !o.used || line != "" && line == o.line {
			return true
		}
		owner.System = self.System // backups without an owner come from a database without a timeline
	}
	return self.ID == owner || self.Succeeds(owner)
}

// claim fails unless the target is unused, or belongs to this database or a predecessor. It records the owner and returns its ID.
func (k *Keeper) claim(ctx context.Context, t *Target) (identity.ID, error) {
	self, err := k.Identity()
	if err != nil {
		return self.ID, err
	}
	o, err := t.ownership(ctx)
	if err != nil || o.recorded && o.ID == self.ID {
		return self.ID, err
	}
	if _, a := archiveHold(k.DB.Stream()); o.admits(self, a.Line) {
		return self.ID, t.writeJSON(ctx, ownerName, Owner{self.ID, self.Retirements})
	}
	if k.Refused != nil {
		k.Refused(o.Owner)
	}
	return self.ID, t.notOwned(self, o.ID)
}

func (t *Target) notOwned(self identity.State, owner identity.ID) error {
	refuse := func(whom string) *pgerr.Error {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "backup target %s belongs to %s", t.Name, whom)
	}
	switch {
	case self.Restored != nil && (owner.System == self.System || owner.System == 0):
		return refuse("the original of this restored copy").
			WithHint("If this copy replaces the original, CALL datapunk.activate(). Otherwise use another target.")
	case owner.System == self.System:
		return refuse("another timeline of this database").WithDetail("A restored or recovered node has taken it over.").
			WithHint("Stop the node that is out of date. If this node is the right one, CALL datapunk.take_over_archive().")
	}
	return refuse("another database").WithHint("Use another target. To get that database back, run datapunk restore.")
}

// TakeOver makes this database the owner of a target, whoever owned it. It starts a new timeline, so that neither the
// previous owner nor a copy of this directory can claim the target again.
func (k *Keeper) TakeOver(ctx context.Context, t *Target) error {
	previous, err := t.Owner(ctx)
	if err != nil {
		return err
	}
	var owner Owner
	err = identity.Update(ctx, k.DB, func(s *identity.State) error {
		if s.Restored != nil {
			return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "this node is a restored copy that has not been activated").
				WithHint("If it replaces the original, CALL datapunk.activate().")
		}
		err := s.Fork(k.Entropy, previous)
		owner = Owner{s.ID, s.Retirements}
		return err
	})
	if err == nil {
		err = t.writeJSON(ctx, ownerName, owner)
	}
	if err == nil { // a restore starts from the newest backup, which has to be the new owner's
		_, err = k.Backup(ctx, t, 0)
	}
	return err
}

func (t *Target) readJSON(ctx context.Context, name string, into any) error {
	text, err := t.read(ctx, name)
	if err == nil && json.Unmarshal(text, into) != nil {
		return t.damaged(name, "is not valid JSON")
	}
	return err
}

func (t *Target) writeJSON(ctx context.Context, name string, value any) error {
	text, err := json.Marshal(value)
	if err == nil {
		_, err = t.write(ctx, name, text)
	}
	return err
}
