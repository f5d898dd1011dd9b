package scrub

import (
	"context"
	"errors"
	"slices"

	"datapunk/executor/distribution"
	"datapunk/executor/verify"
	"datapunk/index/column"
	"datapunk/internal/background"
	"datapunk/internal/pgerr"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/server/maintenance"
)

// outcome is the result of a step.
type outcome uint8

const (
	unfinished outcome = iota // more steps follow
	finished
	replaced
	postponed // to the next round
)

// step continues the work on a copy.
func (s *Scrubber) step(ctx context.Context, c dataCopy) (result outcome) {
	p := s.progress[c.id]
	if p == nil {
		p = new(progress)
		s.progress[c.id] = p
	}
	err := pgerr.Guard(func() (err error) {
		result, err = s.advance(ctx, c, p)
		return err
	})
	if err == nil {
		return result
	} else if result = s.failed(ctx, c.subject, err); result == finished {
		*p = progress{notBefore: s.now().Add(recheckNaps * s.naptime())}
	}
	return result
}

func (s *Scrubber) advance(ctx context.Context, c dataCopy, p *progress) (outcome, error) {
	if p.abandoned {
		return finished, nil
	} else if c.segments.Newest != nil && c.segments.Newest.Withheld() {
		if _, err := s.compareWithheld(ctx, c.subject, c.segments); err != nil {
			return postponed, err
		}
		return replaced, s.rebuildSegments(ctx, c.subject, c.segments)
	}
	if p.began == 0 {
		began := s.Node.DB.Visible()
		if since, known := s.record.Verified[c.id]; known {
			changed, now, err := s.changedSince(ctx, c, since)
			if err != nil {
				return postponed, err
			} else if !changed {
				s.mu.Lock()
				s.record.Verified[c.id] = now // not worth a write
				s.mu.Unlock()
				p.notBefore = s.now().Add(recheckNaps * s.naptime())
				return finished, nil
			}
		}
		p.began = began
	}
	compare := s.indexStep
	if c.segments.Newest != nil {
		compare = s.segmentStep
	}
	return compare(ctx, c, p)
}

// failed handles an error of a comparison. One that would come again is reported, unless datapunk.corruption has it.
func (s *Scrubber) failed(ctx context.Context, of subject, err error) outcome {
	if ctx.Err() != nil || maintenance.Transient(err) {
		return postponed
	} else if !errors.Is(err, kv.ErrCorrupt) && !pgerr.Is(err, pgerr.DataCorrupted) {
		s.report(ctx, of.lasting(unchecked, "The server log has the error. Remove its cause."+thenAcknowledge,
			"%v could not be checked: SQLSTATE %s", of, pgerr.Of(err).Code), err.Error())
	}
	return finished
}

// pass records that a copy is right.
func (s *Scrubber) pass(c dataCopy, p *progress) (outcome, error) {
	s.verified.Add(1)
	delete(s.replaced, c.object())
	s.change(func(r *record) {
		r.Findings = slices.DeleteFunc(r.Findings, func(f Finding) bool {
			return f.object == c.object() && (f.Kind == unchecked || f.Kind == undecided)
		})
	})
	return s.endPass(c, p)
}

// endPass leaves a copy alone until it changes.
func (s *Scrubber) endPass(c dataCopy, p *progress) (outcome, error) {
	s.change(func(r *record) { r.Verified[c.id] = p.began })
	*p = progress{notBefore: s.now().Add(recheckNaps * s.naptime())}
	return finished, nil
}

// fail records that a copy differs, and reports whether it has itself replaced one that did.
func (s *Scrubber) fail(c dataCopy) (again bool) {
	s.differed.Add(1)
	again = s.replaced[c.object()]
	delete(s.replaced, c.object())
	s.change(func(r *record) { delete(r.Verified, c.id) })
	return again
}

func (s *Scrubber) indexStep(ctx context.Context, c dataCopy, p *progress) (outcome, error) {
	if !p.index.Done { // else the repair was interrupted
		err := s.inSession(c.database, func(m maintenance.Runner) error {
			return m.CompareIndex(background.Mark(ctx), c.table, c.relation, &p.index, threshold.ScrubStepRows)
		})
		switch userCode := callsUserCode(c.catalog, c.relation.Index); {
		case userCode && verify.IsExpressionError(err):
			return s.leaveUndecided(ctx, c, p, err.Error())
		case err != nil || !p.index.Done:
			return unfinished, err
		case p.index.Fault == "":
			return s.pass(c, p)
		case userCode:
			return s.leaveUndecided(ctx, c, p, p.index.Fault)
		}
		p.again = s.fail(c)
		s.report(ctx, c.repaired("%v differed from its table, and is rebuilt", c.subject), p.index.Fault)
	}
	err := s.inSession(c.database, func(m maintenance.Runner) error { return m.ReplaceIndex(ctx, c.relation, !p.again) })
	s.ForgetResults()
	switch {
	case ctx.Err() != nil || err != nil && maintenance.Transient(err):
		return postponed, nil
	case err != nil:
		s.report(ctx, c.lasting(differed, "The server log has the error. Remove its cause, such as duplicate keys, and REINDEX.",
			"%v differs from its table and is not used. Its rebuild failed with SQLSTATE %s", c.subject, pgerr.Of(err).Code), err.Error())
	case p.again:
		s.report(ctx, c.lasting(differed, "Please report this. DROP INDEX removes it.",
			"%v differs from its table even after a rebuild, and is not used", c.subject), p.index.Fault)
	default:
		s.rebuilt.Add(1)
		s.replaced[c.object()] = true
		return replaced, nil
	}
	p.abandoned = true
	return finished, nil
}

func (s *Scrubber) segmentStep(ctx context.Context, c dataCopy, p *progress) (outcome, error) {
	all := c.segments.Newest.Segments
	next := func() int {
		return slices.IndexFunc(all, func(x column.Segment) bool { return x.Storage == c.id.storage() && x.Number >= p.segment })
	}
	if at := next(); at >= 0 {
		if d, err := s.Node.CompareSegment(ctx, c.segments, at); d != nil {
			return s.replaceSegments(ctx, c, d)
		} else if err != nil {
			return postponed, err
		}
		p.segment = all[at].Number + 1
	}
	if next() >= 0 {
		return unfinished, nil
	}
	return s.pass(c, p)
}

func (s *Scrubber) replaceSegments(ctx context.Context, c dataCopy, d *verify.Difference) (outcome, error) {
	if err := s.Node.Withhold(ctx, c.segments); err != nil {
		return postponed, err
	}
	s.ForgetResults()
	if s.fail(c) {
		for _, storage := range c.segments.Newest.Storages() {
			s.progress[idOf(c.segments.Group, storage)] = &progress{abandoned: true}
		}
		s.report(ctx, c.lasting(differed, "Please report this. ALTER TABLE … SET (datapunk.columnar = off) drops them."+thenAcknowledge,
			"the column segments of %v differ from its rows even after a rebuild, and are not used", c.subject), "")
		return finished, nil
	}
	s.reportSegments(ctx, c.subject, d)
	return replaced, s.rebuildSegments(ctx, c.subject, c.segments)
}

// compareWithheld compares segments that are replaced in any case, to report whether queries may have read wrong values.
func (s *Scrubber) compareWithheld(ctx context.Context, table subject, segments maintenance.Segments) (*verify.Difference, error) {
	d, err := s.Node.CompareSegments(ctx, segments)
	if err != nil && !maintenance.Transient(err) && ctx.Err() == nil { // they are damaged, or the rows
		return nil, nil
	} else if d != nil {
		s.differed.Add(1)
		s.reportSegments(ctx, table, d)
	}
	return d, err
}

func (s *Scrubber) reportSegments(ctx context.Context, table subject, d *verify.Difference) {
	where := ""
	if d.Columns != nil && int(slices.Max(d.Columns)) <= len(table.relation.Columns) {
		where = " in " + maintenance.ColumnNames(table.relation, d.Columns)
	}
	s.replaced[table.object()] = true
	s.report(ctx, table.repaired("the column segments of %v differed from its rows%s, and are rebuilt", table, where), "")
}

// rebuildSegments drops withheld segments, and builds new ones. If that has to give way, or in a data group, autovacuum builds them.
func (s *Scrubber) rebuildSegments(ctx context.Context, table subject, segments maintenance.Segments) error {
	if err := s.Node.Discard(ctx, segments); err != nil {
		return err
	} else if s.replaced[table.object()] {
		s.rebuilt.Add(1)
	}
	if !table.database.NoConnect && !distribution.Placed(s.Node.DB, table.relation) {
		_ = s.inSession(table.database, func(m maintenance.Runner) error {
			return m.BuildSegmentsUnattended(background.Mark(ctx), table.relation)
		})
	}
	return nil
}
