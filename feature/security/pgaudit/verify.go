package pgaudit

import (
	"context"
	"fmt"
)

// verdict is the result of a verification. first and last are the records that were found to be linked.
type verdict struct {
	first, last int64
	backedUp    int64 // the last retained record that a restore has followed, or 0
	problem     string
}

// verify checks the chain up to its present head, and against an exported head unless that is zero.
func (c *chain) verify(ctx context.Context, exported head) (verdict, error) {
	for {
		restored, err := c.endsAtBackup() // before the view, which otherwise has the record that says so
		if err != nil {
			return verdict{}, err
		}
		segments, end, err := c.view()
		if err != nil {
			return verdict{}, err
		}
		v, err := check(ctx, &reader{chain: c, rest: segments}, end, exported)
		if restored && v.backedUp == 0 {
			v.backedUp = v.last
		}
		if v.problem == "" && v.backedUp > 0 { // last, so that it hides no other problem
			v.problem = fmt.Sprintf("the chain was restored from a backup: what the original recorded after record %d is missing", v.backedUp)
			return v, err
		}
		if err != nil || v.problem == "" || len(segments) == 0 || c.retains(segments[0]) {
			return v, err
		}
		// Retention has dropped a segment meanwhile.
	}
}

func check(ctx context.Context, r *reader, end, exported head) (v verdict, _ error) {
	fail := func(format string, args ...any) (verdict, error) {
		v.problem = fmt.Sprintf(format, args...)
		return v, nil
	}
	var at head
	oldest := int64(1)
	for {
		e, err := r.next()
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			return v, err
		} else if e == nil {
			break
		}
		if v.first == 0 && e.valid && e.Type == typeChain {
			v.first, at = e.ID, head{e.ID - 1, e.Previous}
		}
		switch {
		case at.id == exported.id && at.id > 0 && at != exported:
			return fail("record %d differs from the exported head", at.id)
		case !e.valid:
			return fail("record %d is damaged", at.id+1)
		case e.ID != at.id+1:
			return fail("record %d is missing or out of place", at.id+1)
		case e.hash != link(at.hash, e.body):
			return fail("record %d does not match its hash", e.ID)
		case e.Type == typeChain:
			if oldest = e.Oldest; e.Command == commandRestore {
				v.backedUp = v.last
			}
		}
		at, v.last = head{e.ID, e.hash}, e.ID
	}
	switch {
	case at.id < max(end.id, exported.id):
		return fail("the chain is truncated: records %d to %d are missing", at.id+1, max(end.id, exported.id))
	case at != end:
		return fail("record %d differs from the one that was written", at.id)
	case at.id == exported.id && at != exported:
		return fail("record %d differs from the exported head", at.id)
	case v.first > oldest:
		return fail("records %d to %d were removed, but not by retention", oldest, v.first-1)
	case exported.id > 0 && exported.id < v.first-1:
		return fail("the exported head is older than the retained records, so it proves nothing")
	}
	return v, nil
}
