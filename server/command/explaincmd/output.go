package explaincmd

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"datapunk/internal/meter"
	"datapunk/planner/explain"
	"datapunk/server/pgwire/client"
	"datapunk/types/vector"
)

// AddUtility adds a statement without a plan to the result: lines of text, or in another format what it is.
func (e *Output) AddUtility(what string, lines ...string) {
	if e.markup != nil {
		lines = []string{`  "` + what + `"`}
	}
	e.statements = append(e.statements, lines)
}

// lines returns the rows of the result. As text, an empty one stands between two statements.
func (e *Output) lines() (lines []string) {
	switch {
	case e.markup != nil && e.statements == nil:
		return []string{e.markup("[\n]")}
	case e.markup != nil:
		return []string{e.markup("[\n" + strings.Join(slices.Concat(e.statements...), ",\n") + "\n]")}
	}
	for i, one := range e.statements {
		if i > 0 {
			lines = append(lines, "")
		}
		lines = append(lines, one...)
	}
	return lines
}

// Send sends the result.
func (e *Output) Send(results client.Results, column client.Column) error {
	lines := e.lines()
	if err := results.Columns([]client.Column{column}); err != nil || len(lines) == 0 {
		return err
	}
	v := vector.New(column.Type, len(lines))
	for i, l := range lines {
		v.SetString(i, l)
	}
	return results.Batch(&vector.Batch{N: len(lines), Cols: []*vector.Vector{v}})
}

// explainText returns the result in the format text. Times are in ms.
func explainText(tree *explain.Node, o *Output, settings [][2]string, planning, running float64) []string {
	lines := explain.Text(tree, o.Options.Options)
	if o.ResultCache != "" {
		lines = append(lines, "Result Cache: "+o.ResultCache)
	}
	if len(settings) > 0 {
		text := make([]string, len(settings))
		for i, x := range settings {
			text[i] = x[0] + " = '" + x[1] + "'"
		}
		lines = append(lines, "Settings: "+strings.Join(text, ", "))
	}
	lines = append(lines, o.planningText()...)
	if o.summary {
		lines = append(lines, fmt.Sprintf("Planning Time: %.3f ms", planning))
	}
	lines = append(lines, o.triggersText()...)
	if o.serialize != "" {
		lines = append(lines, o.serializationText())
	}
	if o.summary && o.Analyze {
		lines = append(lines, fmt.Sprintf("Execution Time: %.3f ms", running))
	}
	return lines
}

// explainJSON returns the same as an element of a list in JSON.
func explainJSON(tree *explain.Node, o *Output, settings [][2]string, planning, running float64) string {
	var b strings.Builder
	b.WriteString("  {\n    \"Plan\": ")
	b.WriteString(string(explain.JSON(tree, o.Options.Options)))
	number := func(name string, value float64) {
		b.WriteString(",\n    \"" + name + "\": " + string(explain.Decimal(value, 3)))
	}
	if o.ResultCache != "" {
		text, _ := json.Marshal(o.ResultCache)
		b.WriteString(",\n    \"Result Cache\": " + string(text))
	}
	if o.Settings {
		b.WriteString(",\n    \"Settings\": {")
		for i, x := range settings {
			text, _ := json.Marshal(x[1])
			b.WriteString(strings.Repeat(",", min(i, 1)) + "\n      \"" + x[0] + "\": " + string(text))
		}
		b.WriteString("\n    }")
	}
	object := func(name string, members []string) {
		if members != nil {
			b.WriteString(",\n    \"" + name + "\": {\n      " + strings.Join(members, ",\n      ") + "\n    }")
		}
	}
	if !o.noPlanning {
		object("Planning", o.planningJSON())
	}
	if o.summary {
		number("Planning Time", planning)
	}
	if o.Analyze && !o.noTriggers {
		b.WriteString(",\n    \"Triggers\": [" + o.triggersJSON() + "\n    ]")
	}
	object("Serialization", o.serializationJSON())
	if o.summary && o.Analyze {
		number("Execution Time", running)
	}
	b.WriteString("\n  }")
	return b.String()
}

// Output collects the result of one EXPLAIN. Rules can turn it into several statements.
type Output struct {
	Options
	// ResultCache is the status shown with the next plan, or empty.
	ResultCache string
	// Triggers are those of the next plan, or nil.
	Triggers *Triggers
	// Meter is the session's, with the options BUFFERS or WAL.
	Meter *meter.Meter

	usage      usage
	statements [][]string // for each statement its lines of text, or one element of a JSON array
}

// AddPlan adds the plan of a statement. Times are in milliseconds.
func (e *Output) AddPlan(tree *explain.Node, settings [][2]string, planning, running float64) {
	if e.markup != nil {
		e.statements = append(e.statements, []string{explainJSON(tree, e, settings, planning, running)})
	} else {
		e.statements = append(e.statements, explainText(tree, e, settings, planning, running))
	}
}

// Reset discards the statements added so far.
func (e *Output) Reset() { e.statements = nil }

// EndRewrite adds PostgreSQL's remark to a text result if rules have left no statement.
func (e *Output) EndRewrite() {
	if e.statements == nil && e.markup == nil {
		e.AddUtility("", "Query rewrites to nothing")
	}
}
