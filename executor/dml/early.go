package dml

import (
	"slices"

	"datapunk/types/vector"
)

// In PostgreSQL foreign keys are triggers too, and all triggers of a row fire in the order of their names. Where a table has some
// that come first, its foreign keys wait for them. Whoever calls checkKey or actOn therefore has to tell the triggers of the row
// (target.told) before the next one.

// keyTriggers is how the names of those triggers begin.
const keyTriggers = "RI_ConstraintTrigger"

// checkKey has a foreign key of row i verified, which lies under key.
func (w *Writer) checkKey(k *foreignKey, cols []*vector.Vector, i int, key []byte) error {
	if w.fires == nil || !w.fires.early {
		return k.check(cols, i, key)
	}
	kept := slices.Clone(key)
	w.fires.waiting = append(w.fires.waiting, func() error { return k.check(cols, i, kept) })
	return nil
}

// actOn is referenced for a row that was deleted or updated in its place.
func (w *Writer) actOn(old, fresh []*vector.Vector) error {
	if w.fires == nil || !w.fires.early {
		return w.referenced(old, fresh, 0)
	}
	w.fires.waiting = append(w.fires.waiting, func() error { return w.referenced(old, fresh, 0) })
	return nil
}

// keysTurn lets the foreign keys do what they have waited with.
func (t *triggers) keysTurn() error {
	list := t.waiting
	t.waiting = nil
	for _, do := range list {
		if err := do(); err != nil {
			return err
		}
	}
	return nil
}
