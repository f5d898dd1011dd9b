// Package explaincmd parses the options of EXPLAIN, instruments operators for EXPLAIN ANALYZE, and assembles the result.
// planner/explain renders the plan tree; the session plans and runs the statement.
package explaincmd

import (
	"cmp"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/planner/explain"
	"datapunk/server/pgwire/client"
	"datapunk/sql/parser"
	"datapunk/types"
)

// Options are the options of EXPLAIN, with defaults applied.
type Options struct {
	explain.Options
	summary   bool
	memory    bool
	serialize string // "text", "binary" or ""
	Settings  bool
	Generic   bool                     // GENERIC_PLAN
	markup    func(json string) string // converts JSON to the output format; nil for text
	column    *types.Type              // of the result

	buffersGiven           bool
	noPlanning, noTriggers bool // auto_explain omits these parts
}

// ParseOptions parses and validates the option list.
func ParseOptions(sql string, options []*pg.Node) (Options, error) {
	o := Options{Options: explain.Options{Costs: true}, column: types.Text}
	timing, summary := (*bool)(nil), (*bool)(nil)
	var only string
	for _, n := range options {
		d := n.GetDefElem()
		text := strings.ToLower(parser.ConstText(d.Arg))
		on, wrong := parser.OptionOn(d)
		switch d.Defname {
		case "analyze":
			o.Analyze = on
		case "verbose":
			o.Verbose = on
		case "costs":
			o.Costs = on
		case "buffers":
			o.Buffers, o.buffersGiven = on, true
		case "wal":
			if o.WAL = on; on {
				only = "WAL"
			}
		case "settings":
			o.Settings = on
		case "generic_plan":
			o.Generic = on
		case "memory":
			o.memory = on
		case "serialize":
			switch wrong = nil; {
			case d.Arg == nil || text == "text" || text == "binary":
				o.serialize = cmp.Or(text, "text")
			case text == "none" || text == "off" || text == "false" || text == "0":
				o.serialize = ""
			default:
				return o, unrecognizedValue(sql, d)
			}
		case "timing":
			timing = &on
			if on {
				only = "TIMING"
			}
		case "summary":
			summary = &on
		case "format":
			switch {
			case d.Arg == nil:
				return o, pgerr.Newf(pgerr.SyntaxError, "%s requires a parameter", d.Defname)
			}
			switch text {
			case "text":
				o.markup, o.column = nil, types.Text
			case "json":
				o.markup, o.column = func(json string) string { return json }, types.JSON
			case "xml":
				o.markup, o.column = explain.XML, types.XML
			case "yaml":
				o.markup, o.column = explain.YAML, types.Text
			default:
				return o, unrecognizedValue(sql, d)
			}
		default:
			return o, pgerr.Newf(pgerr.SyntaxError, "unrecognized EXPLAIN option \"%s\"", d.Defname).At(parser.Position(sql, int(d.Location)))
		}
		if wrong != nil && d.Defname != "format" {
			return o, wrong
		}
	}
	if only == "" && o.serialize != "" {
		only = "SERIALIZE"
	}
	if only != "" && !o.Analyze {
		return o, pgerr.Newf(pgerr.InvalidParameterValue, "EXPLAIN option %s requires ANALYZE", only)
	}
	if o.Generic && o.Analyze {
		return o, pgerr.New(pgerr.InvalidParameterValue, "EXPLAIN options ANALYZE and GENERIC_PLAN cannot be used together")
	}
	o.Timing, o.summary = o.Analyze, o.Analyze
	if timing != nil {
		o.Timing = *timing
	}
	if summary != nil {
		o.summary = *summary
	}
	return o, nil
}

// ApplyLevel sets the defaults that depend on the compatibility level.
func (o *Options) ApplyLevel(level compat.Level) {
	if compat.ExplainDefaults.In(level) {
		o.Buffers, o.RowDecimals = o.Buffers || o.Analyze && !o.buffersGiven, 2
	}
}

// Column returns the result column of EXPLAIN.
func Column(sql string, n *pg.ExplainStmt) client.Column {
	c := client.Column{Name: "QUERY PLAN", Type: types.Text, Mod: -1}
	if o, err := ParseOptions(sql, n.Options); err == nil {
		c.Type = o.column
	}
	return c
}

func unrecognizedValue(sql string, d *pg.DefElem) error {
	return pgerr.Newf(pgerr.InvalidParameterValue, "unrecognized value for EXPLAIN option \"%s\": \"%s\"", d.Defname, parser.ConstText(d.Arg)).
		At(parser.Position(sql, int(d.Location)))
}
