package deferred

import (
	"datapunk/executor/op"
	"datapunk/sql/logical"
	"datapunk/types"
)

// Replay defers constraints regardless of their definitions and of SET CONSTRAINTS, and suppresses some of their actions. They are
// all checked before the commit. The map must not change afterwards.
func (d *Checks) Replay(constraints map[types.OID]op.Actions) { d.timing.replay = constraints }

// Replaying reports whether Replay is in effect.
func (d *Checks) Replaying() bool { return d.timing.replay != nil }

// addsColumn reports whether a statement only adds a column of nulls, which changes the result of no pending check.
func addsColumn(change logical.Utility) bool {
	alter, ok := change.(*logical.Alter)
	if !ok || len(alter.Actions) != 1 {
		return false
	}
	add, ok := alter.Actions[0].(*logical.AddColumn)
	return ok && add.Column.Default == "" && add.Column.Identity == 0 && add.Serial == nil && add.Constraints == nil && !add.Volatile
}
