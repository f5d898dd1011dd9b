package explaincmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/executor/dml"
	"datapunk/executor/op"
	"datapunk/planner/plan"
	"datapunk/sql/logical"
	"datapunk/types/datetime"
	"datapunk/types/jsonb"
	"datapunk/types/vector"
)

// writerSession is all that the operators of DML ask of a session.
type writerSession interface {
	op.Session
	dml.Capturer
}

// Triggers is an op.Session that times the triggers of one execution, including the checks and actions of constraints.
type Triggers struct {
	writerSession
	now     func() datetime.Timestamp
	updates bool // the statement is an UPDATE
	list    []*triggerStats
	timed   map[*op.Duty]*op.Duty

	queued int                // for the end of the statement
	late   datetime.Timestamp // the time of those that have run
	done   func(late datetime.Timestamp)
}

type triggerName struct{ relation, name, constraint string }

type triggerStats struct {
	triggerName
	partition bool
	calls     int64
	time      datetime.Timestamp
}

// MeasureTriggers must precede the building of operators. The result is nil for a plan that changes nothing.
func MeasureTriggers(env *op.Env, p *plan.Plan, now func() datetime.Timestamp) *Triggers {
	if !p.Changes() {
		return nil
	}
	t := &Triggers{writerSession: env.Session.(writerSession), now: now, updates: p.Command == logical.Update, timed: map[*op.Duty]*op.Duty{}}
	env.Session = t
	return t
}

func (t *Triggers) record(table *desc.Relation, name, constraint string, start datetime.Timestamp) {
	key := triggerName{table.Name, name, constraint}
	at := slices.IndexFunc(t.list, func(s *triggerStats) bool { return s.triggerName == key })
	if at < 0 {
		at, t.list = len(t.list), append(t.list, &triggerStats{triggerName: key, partition: table.Bound != nil})
	}
	t.list[at].calls++
	t.list[at].time += t.now() - start
}

// Fire implements op.Session.
func (t *Triggers) Fire(f *op.Firing) ([]*vector.Vector, error) {
	constraint := ""
	if f.Trigger.Constraint != 0 {
		constraint = f.Trigger.Name
	}
	defer t.record(f.Table, f.Trigger.Name, constraint, t.now())
	return t.writerSession.Fire(f)
}

// Deferred implements op.Session. What waits for the commit is no part of the statement.
func (t *Triggers) Deferred(duty *op.Duty, note []byte) error {
	if !t.IsDeferred(duty.Constraint) {
		if t.timed[duty] == nil {
			t.timed[duty] = t.timedDuty(duty)
		}
		duty = t.timed[duty]
		t.queued++
	}
	return t.writerSession.Deferred(duty, note)
}

func (t *Triggers) timedDuty(duty *op.Duty) *op.Duty {
	name := t.internalName(duty.Internal)
	return &op.Duty{Constraint: duty.Constraint, Env: duty.Env, Run: func(note []byte) error {
		start := t.now()
		if err := duty.Run(note); err != nil {
			return err
		}
		if name != "" {
			t.record(duty.Internal.Table, name, duty.Internal.Constraint, start)
		}
		t.late += t.now() - start
		if t.queued--; t.queued == 0 && t.done != nil {
			t.done(t.late)
		}
		return nil
	}}
}

// internalName returns the name that pg_trigger shows, or "" for the zero value.
func (t *Triggers) internalName(x op.InternalTrigger) string {
	if x.Table == nil {
		return ""
	}
	prefix := "RI_ConstraintTrigger_a_"
	switch at := slices.IndexFunc(x.Table.Uniques, func(u desc.Unique) bool { return u.OID == x.OID }); {
	case at >= 0 && x.Table.Uniques[at].Primary:
		prefix = "PK_ConstraintTrigger_"
	case at >= 0:
		prefix = "Unique_ConstraintTrigger_"
	case x.Which == desc.KeyInserted:
		if prefix = "RI_ConstraintTrigger_c_"; t.updates {
			x.Which = desc.KeyUpdated
		}
	}
	return fmt.Sprintf("%s%d", prefix, system.TriggerOID(x.OID, x.Which))
}

// WhenDone calls done with the time of the AFTER triggers once they have all succeeded. t may be nil.
func (t *Triggers) WhenDone(done func(late datetime.Timestamp)) {
	switch {
	case t == nil:
		done(0)
	case t.queued == 0:
		done(t.late)
	default:
		t.done = done
	}
}

// shownTriggers returns the triggers to print, by table and name.
func (e *Output) shownTriggers() []*triggerStats {
	if e.Triggers == nil || !e.Analyze || e.noTriggers {
		return nil
	}
	return slices.SortedFunc(slices.Values(e.Triggers.list), func(a, b *triggerStats) int {
		return cmp.Or(cmp.Compare(a.relation, b.relation), cmp.Compare(a.name, b.name))
	})
}

func (e *Output) triggersText() (lines []string) {
	list := e.shownTriggers()
	several := slices.ContainsFunc(list, func(s *triggerStats) bool { return s.partition || s.relation != list[0].relation })
	for _, s := range list {
		line := "Trigger"
		if e.Verbose || s.constraint == "" {
			line += " " + s.name
		}
		if s.constraint != "" {
			line += " for constraint " + s.constraint
		}
		if several {
			line += " on " + s.relation
		}
		if line += ":"; e.Timing {
			line += fmt.Sprintf(" time=%.3f", float64(s.time)/1000)
		}
		lines = append(lines, fmt.Sprintf("%s calls=%d", line, s.calls))
	}
	return lines
}

// triggersJSON returns the elements of the array "Triggers".
func (e *Output) triggersJSON() string {
	var objects []string
	text := func(name, value string) string { return fmt.Sprintf("%q: %s", name, jsonb.AppendQuoted(nil, value)) }
	for _, s := range e.shownTriggers() {
		members := []string{text("Trigger Name", s.name)}
		if s.constraint != "" {
			members = append(members, text("Constraint Name", s.constraint))
		}
		if members = append(members, text("Relation", s.relation)); e.Timing {
			members = append(members, fmt.Sprintf(`"Time": %.3f`, float64(s.time)/1000))
		}
		members = append(members, fmt.Sprintf(`"Calls": %d`, s.calls))
		objects = append(objects, "\n      {\n        "+strings.Join(members, ",\n        ")+"\n      }")
	}
	return strings.Join(objects, ",")
}
