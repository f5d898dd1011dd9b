package explaincmd

import (
	"strings"

	"datapunk/catalog"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/planner/explain"
	"datapunk/planner/plan"
	"datapunk/sql/deparse"
	"datapunk/sql/introspect"
	"datapunk/sql/logical"
	"datapunk/sql/stmtenv"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	// ClientMasked reports whether messages may reach a masked role.
	ClientMasked func() bool
}

// Stages are what debug_print_parse and related settings put into the log of each statement: the query as it was understood, each
// part of it as the planner takes it on, and the plan. PostgreSQL prints its trees there; here it is SQL, and EXPLAIN's text.
type Stages struct{ parsed, rewritten, planned bool }

// ReadStages reads the settings.
func ReadStages(s setting.Source) Stages {
	return Stages{setting.DebugPrintParse.In(s), setting.DebugPrintRewritten.In(s), setting.DebugPrintPlan.In(s)}
}

// stage says what a statement has become.
func (on *Stages) stage(env *Env, title, text string) {
	// The statements of a mask's function have raw values as constants.
	if env.ClientMasked() {
		return
	}
	env.Notice(&pgerr.Error{Severity: "LOG", Message: title, Detail: text})
}

// ShowParsed logs a bound query.
func (on *Stages) ShowParsed(env *Env, snapshot catalog.Snapshot, q *logical.Query) {
	if on.parsed {
		on.stage(env, "parse tree:", boundText(q, introspect.New(env.Env).Names(snapshot), false))
	}
}

// Rewriting is whom the planner tells of the queries that it has rewritten, or nil. It may plan one several times.
func (on *Stages) Rewriting(env *Env, snapshot catalog.Snapshot) func(*logical.Query) {
	if !on.rewritten {
		return nil
	}
	said := map[string]bool{}
	return func(q *logical.Query) {
		if text := boundText(q, introspect.New(env.Env).Names(snapshot), true); !said[text] {
			said[text] = true
			on.stage(env, "rewritten parse tree:", text)
		}
	}
}

// ShowPlanned logs a plan.
func (on *Stages) ShowPlanned(env *Env, snapshot catalog.Snapshot, p *plan.Plan) {
	if on.planned {
		o := explain.Options{Costs: true}
		on.stage(env, "plan:", strings.Join(explain.Text(explain.Tree(p, introspect.New(env.Env).Names(snapshot), o, nil), o), "\n"))
	}
}

func boundText(q *logical.Query, names deparse.Names, open bool) string {
	text, err := deparse.ShowBound(q, names, open)
	if err != nil {
		return err.Error()
	}
	return text
}
