package session

import (
	"bytes"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/index/column"
	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/planner/hint"
	"datapunk/planner/plan"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/vector"
)

// The session's part of pg_hint_plan: where hints come from, the settings that they change, and what is said about them. A text
// with a comment shares its plan with no other text (parser.Lifted), so that a kept plan is always that of its own hints.

const hintPlan = "pg_hint_plan"

// hinting is what a session knows of it.
type hinting struct {
	loaded  bool // by LOAD
	looking bool // the table of hints is being read
}

// hearsHints tells whether the library is loaded, or the database has the extension.
func (s *Session) hearsHints() bool {
	return s.hinting.loaded || s.preloaded(hintPlan) || s.installed(hintPlan)
}

// hintsOf are the hints of a text, nil if it has none or none are heard. Those of the table come before those of its comment.
func (s *Session) hintsOf(sql string) (*hint.List, error) {
	comment, ok := hint.Comment(sql)
	table := s.current().hintTable && !s.hinting.looking
	if !ok && !table || !knob.HintPlanEnableHint.In(s) || !s.hearsHints() {
		return nil, nil
	}
	if table {
		if list, err := s.storedHints(sql); list != nil || err != nil {
			return list, err
		}
	}
	if !ok {
		return nil, nil
	}
	return hint.InComment(comment), nil
}

// storedHints looks a text up in the table of hints, as the user.
func (s *Session) storedHints(sql string) (list *hint.List, err error) {
	if !s.installed(hintPlan) {
		e := pgerr.New(pgerr.UndefinedTable, "cannot use the hint table").WithHint("Run \"CREATE EXTENSION pg_hint_plan\" to create the hint table.")
		e.Severity = "WARNING"
		s.notice(e)
		return nil, nil
	}
	s.hinting.looking = true
	defer func() { s.hinting.looking = false }()
	const query = `SELECT hints FROM hint_plan.hints WHERE norm_query_string IN ($1, $1 || ';') AND application_name IN ('', $2)
		ORDER BY application_name DESC LIMIT 1`
	params := []*vector.Vector{vector.Value(types.Text, parser.Pattern(sql)), vector.Value(types.Text, s.current().application)}
	err = runner{s}.kept(ownKey{query, types.PgCatalog}, params, func(row []*vector.Vector, i int) error {
		list = hint.Read(strings.Clone(row[0].String(i)))
		return nil
	})
	return list, err
}

// hinted makes a plan under the settings that hints ask for, and tells what became of the hints.
func (s *Session) hinted(hints *hint.List, search func() (*plan.Plan, error)) (*plan.Plan, error) {
	if hints == nil {
		return search()
	}
	for _, h := range hints.Hints {
		if h.Kind != hint.Set || !h.Valid() {
			continue
		}
		end, err := s.vars.OverrideForPlanner(h.Names[0], h.Value)
		if err != nil {
			h.State, hints.Faults = hint.Wrong, append(hints.Faults, pgerr.Of(err))
			continue
		}
		h.State, s.plans.epoch = hint.Used, 0
		defer func() { end(); s.plans.epoch = 0 }()
	}
	p, err := search()
	if err != nil {
		return nil, err
	}
	p.Asked.Gather, p.Asked.Setup, p.Asked.Rows = s.current().gather, s.planning().setup, !s.current().columnar
	return p, s.reportHints(hints)
}

// reportHints sends the errors in hints and, if asked, the report on their use.
func (s *Session) reportHints(hints *hint.List) error {
	for _, e := range hints.Faults {
		if err := s.tell(e, knob.HintPlanParseMessages.In(s)); err != nil {
			return err
		}
	}
	if len(hints.Hints) > 0 && knob.HintPlanDebugPrint.In(s) != "off" {
		return s.tell(pgerr.New(pgerr.SuccessfulCompletion, hints.Report()), knob.HintPlanMessageLevel.In(s))
	}
	return nil
}

// tell sends a message at a level, which may be that of an error.
func (s *Session) tell(e *pgerr.Error, level string) error {
	switch {
	case level == "error":
		if e.Code == pgerr.SuccessfulCompletion {
			e.Code = pgerr.InternalError
		}
		return e
	case strings.HasPrefix(level, "debug"):
		level = "debug"
	}
	e.Severity = strings.ToUpper(level)
	s.notice(e)
	return nil
}

// steered is the session as the operators of a plan with hints see it.
type steered struct {
	operators
	asked *plan.Asked
}

// Spread is op.Session's.
func (o steered) Spread(span kv.Span, cost float64) (parts, workers int, release func()) {
	gather := o.asked.Gather
	for storage, w := range o.asked.Workers {
		if bytes.HasPrefix(span.Start, kv.StoragePrefix(nil, kv.StorageID(storage))) {
			if gather = w.Most; w.Hard {
				cost = max(cost, 2*float64(w.Most)*o.asked.Setup) // two parts for each
			}
		}
	}
	return o.spread(span, cost, gather, o.asked.Setup)
}

// Segments is op.Session's.
func (o steered) Segments(t *desc.Relation, snapshot kv.Timestamp) *column.Table {
	if o.asked.Rows {
		return nil
	}
	return o.operators.Segments(t, snapshot)
}
