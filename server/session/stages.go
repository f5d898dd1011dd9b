package session

import (
	"strings"

	"datapunk/catalog"
	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/planner/explain"
	"datapunk/planner/plan"
	"datapunk/sql/deparse"
	"datapunk/sql/logical"
)

// stages are what debug_print_parse and its kin put into the log of each statement: the query as it was understood, each
// part of it as the planner takes it on, and the plan. PostgreSQL prints its trees there; here it is SQL, and EXPLAIN's text.
type stages struct{ parsed, rewritten, planned bool }

func (s *Session) stagesNow() stages {
	return stages{knob.DebugPrintParse.In(s), knob.DebugPrintRewritten.In(s), knob.DebugPrintPlan.In(s)}
}

// stage says what a statement has become.
func (s *Session) stage(title, text string) {
	// The statements of a mask's function have raw values as constants.
	if snapshot, err := s.snapshot(); err != nil || s.clientMasked(facade{s}.MaskPolicy(snapshot)) {
		return
	}
	s.notice(&pgerr.Error{Severity: "LOG", Message: title, Detail: text})
}

func (s *Session) showParsed(snapshot catalog.Snapshot, q *logical.Query) {
	if s.current().stages.parsed {
		s.stage("parse tree:", boundText(q, s.inspect().Names(snapshot), false))
	}
}

// rewriting is whom the planner tells of the queries that it has rewritten, or nil. It may plan one several times.
func (s *Session) rewriting(snapshot catalog.Snapshot) func(*logical.Query) {
	if !s.current().stages.rewritten {
		return nil
	}
	said := map[string]bool{}
	return func(q *logical.Query) {
		if text := boundText(q, s.inspect().Names(snapshot), true); !said[text] {
			said[text] = true
			s.stage("rewritten parse tree:", text)
		}
	}
}

func (s *Session) showPlanned(snapshot catalog.Snapshot, p *plan.Plan) {
	if s.current().stages.planned {
		o := explain.Options{Costs: true}
		s.stage("plan:", strings.Join(explain.Text(explain.Tree(p, s.inspect().Names(snapshot), o, nil), o), "\n"))
	}
}

func boundText(q *logical.Query, names deparse.Names, open bool) string {
	text, err := deparse.ShowBound(q, names, open)
	if err != nil {
		return err.Error()
	}
	return text
}
