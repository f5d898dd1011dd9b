package apply

import "datapunk/ext/engine"

// Settle prepares for DDL on a table: it completes the table's changes, and runs the deferred checks if they pass already. It
// reports false if rows still wait for a conflict to end.
func (a *Applier) Settle(table int) (bool, error) {
	if a.constraints == nil {
		return true, nil
	}
	t, outer := a.tables[table], a.mode
	if err := t.resolveConflicts(); err != nil || len(t.postponed.records) > 0 {
		return false, err
	}
	if err := t.flushDeletions(); err != nil {
		return false, err
	}
	if err := a.setMode(replacing); err != nil {
		return false, err
	}
	_ = a.s.Try(engine.SessionOf(a.s).CheckDeferred) // checks that fail stay deferred
	return true, a.setMode(outer)
}

// Retarget replaces the description of a table after Settle and DDL.
func (a *Applier) Retarget(index int, target Target) error {
	a.tables[index] = &table{Target: target, Applier: a, logged: target.Source != nil}
	if a.constraints == nil {
		return nil
	}
	a.constraints = nil
	return a.setMode(a.mode)
}
