package explaincmd

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"datapunk/planner/explain"
	"datapunk/types/jsonb"
)

// AutoExplain is the name of the library, and the prefix of its settings.
const AutoExplain = "auto_explain"

// Auto holds the settings of auto_explain.
type Auto struct {
	Options
	MinDuration     time.Duration
	SampleRate      float64
	Nested          bool
	Level           string
	ParameterLength int
	format          string
}

// ReadAuto returns the settings of auto_explain, or nil if they disable it.
func ReadAuto(setting func(name string) string) *Auto {
	get := func(name string) string { return setting(AutoExplain + "." + name) }
	on := func(name string) bool { return get(name) == "on" }
	ms, err := strconv.ParseInt(get("log_min_duration"), 10, 64)
	if err != nil || ms < 0 {
		return nil
	}
	a := &Auto{MinDuration: time.Duration(ms) * time.Millisecond, Nested: on("log_nested_statements"), Level: get("log_level"),
		format: get("log_format")}
	a.SampleRate, _ = strconv.ParseFloat(get("sample_rate"), 64)
	a.ParameterLength, _ = strconv.Atoi(get("log_parameter_max_length"))
	a.Costs, a.Verbose, a.Settings = true, on("log_verbose"), on("log_settings")
	if a.Analyze = on("log_analyze"); a.Analyze {
		a.Timing, a.Buffers, a.WAL, a.noTriggers = on("log_timing"), on("log_buffers"), on("log_wal"), !on("log_triggers")
	}
	a.noPlanning = true
	return a
}

// Message returns the log message for a plan. parameters may be empty.
func (a *Auto) Message(took time.Duration, sql, parameters string, tree *explain.Node, settings [][2]string, triggers *Triggers) string {
	header := [][2]string{{"Query Text", sql}}
	if parameters != "" {
		header = append(header, [2]string{"Query Parameters", parameters})
	}
	message, out := fmt.Sprintf("duration: %.3f ms  plan:\n", float64(took.Microseconds())/1000), &Output{Options: a.Options, Triggers: triggers}
	if a.format == "text" {
		for _, h := range header {
			message += h[0] + ": " + h[1] + "\n"
		}
		return message + strings.Join(explainText(tree, out, settings, 0, 0), "\n")
	}
	object := "{\n"
	for _, h := range header {
		object += fmt.Sprintf("    %q: %s,\n", h[0], jsonb.AppendQuoted(nil, h[1]))
	}
	return message + unlisted(a.format, object+strings.TrimPrefix(explainJSON(tree, out, settings, 0, 0), "  {\n"))
}

// unlisted formats an element of EXPLAIN's list of queries as a document of its own.
func unlisted(format, object string) string {
	switch format {
	case "xml": // values may span lines, but contain no <
		lines := strings.Split(strings.NewReplacer("  <Query>\n", "", "  </Query>\n", "").Replace(explain.XML("["+object+"]")), "\n")
		for i, line := range lines {
			if strings.HasPrefix(strings.TrimLeft(line, " "), "<") {
				lines[i] = strings.TrimPrefix(line, "  ")
			}
		}
		return strings.Join(lines, "\n")
	case "yaml":
		object = strings.TrimPrefix(explain.YAML("["+object+"]"), "- ")
	}
	return strings.ReplaceAll(object, "\n  ", "\n")
}
