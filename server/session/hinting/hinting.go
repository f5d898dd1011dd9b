// Package hinting finds the hints of a statement, applies their settings, and reports on their use (pg_hint_plan). A text with a hint
// shares its plan with no other text (parser.Lifted), so a cached plan is always that of its own hints.
package hinting

import (
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/planner/hint"
	"datapunk/planner/plan"
	"datapunk/server/session/message"
	"datapunk/server/settings/guc"
	"datapunk/sql/parser"
	"datapunk/sql/stmtenv"
	"datapunk/types"
	"datapunk/types/vector"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	Settings *guc.Values

	// ResetPlanner makes the planner read its settings again.
	ResetPlanner func()
	// Steer records in a plan the current settings that its operators obey.
	Steer func(a *plan.Asked)
}

// Extension is the name of the library and the extension.
const Extension = "pg_hint_plan"

// State is the state of a session.
type State struct {
	Loaded  bool // by LOAD
	looking bool // the table of hints is being read
}

// Find are the hints of a text, nil if it has none or none are heard. Those of the table come before those of its comment.
func (h *State) Find(env *Env, sql string, useTable bool) (*hint.List, error) {
	comment, ok := hint.Comment(sql)
	table := useTable && !h.looking
	if !ok && !table || !setting.HintPlanEnableHint.In(env) || !env.Loaded(Extension) {
		return nil, nil
	}
	if table {
		if list, err := h.storedHints(env, sql); list != nil || err != nil {
			return list, err
		}
	}
	if !ok {
		return nil, nil
	}
	return hint.InComment(comment), nil
}

// storedHints looks a text up in the table of hints, as the user.
func (h *State) storedHints(env *Env, sql string) (list *hint.List, err error) {
	if !env.Installed(Extension) {
		e := pgerr.New(pgerr.UndefinedTable, "cannot use the hint table").WithHint("Run \"CREATE EXTENSION pg_hint_plan\" to create the hint table.")
		e.Severity = "WARNING"
		env.Notice(e)
		return nil, nil
	}
	h.looking = true
	defer func() { h.looking = false }()
	const query = `SELECT hints FROM hint_plan.hints WHERE norm_query_string IN ($1, $1 || ';') AND application_name IN ('', $2)
		ORDER BY application_name DESC LIMIT 1`
	params := []*vector.Vector{vector.Value(types.Text, parser.Pattern(sql)), vector.Value(types.Text, setting.ApplicationName.In(env))}
	err = env.Eval.Runner.Query(query, params, func(row []*vector.Vector, i int) error {
		list = hint.Read(strings.Clone(row[0].String(i)))
		return nil
	})
	return list, err
}

// Report sends the errors in hints and, if asked, the report on their use.
func Report(env *Env, hints *hint.List) error {
	for _, e := range hints.Faults {
		if err := message.Send(env.Notice, e, setting.HintPlanParseMessages.In(env)); err != nil {
			return err
		}
	}
	if len(hints.Hints) > 0 && setting.HintPlanDebugPrint.In(env) != "off" {
		return message.Send(env.Notice, pgerr.New(pgerr.SuccessfulCompletion, hints.Report()), setting.HintPlanMessageLevel.In(env))
	}
	return nil
}

// Plan makes a plan under the settings that hints ask for, and tells what became of the hints.
func Plan(env *Env, hints *hint.List, search func() (*plan.Plan, error)) (*plan.Plan, error) {
	if hints == nil {
		return search()
	}
	for _, h := range hints.Hints {
		if h.Kind != hint.Set || !h.Valid() {
			continue
		}
		end, err := env.Settings.OverrideForPlanner(h.Names[0], h.Value)
		if err != nil {
			h.State, hints.Faults = hint.Wrong, append(hints.Faults, pgerr.Of(err))
			continue
		}
		h.State = hint.Used
		env.ResetPlanner()
		defer env.ResetPlanner()
		defer end()
	}
	p, err := search()
	if err != nil {
		return nil, err
	}
	env.Steer(p.Asked)
	return p, Report(env, hints)
}
