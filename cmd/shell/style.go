package shell

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Formats are the output formats.
var Formats = []string{"aligned", "unaligned", "plain", "csv", "json", "jsonl"}

// style holds the options of \pset.
type style struct {
	format, expanded, pager, footer, tuplesOnly string
	null, title, fieldSeparator, csvSeparator   string
}

func defaultStyle() style {
	return style{expanded: "off", pager: "on", footer: "on", tuplesOnly: "off", fieldSeparator: "|", csvSeparator: ","}
}

// isData reports whether the format is meant for programs.
func (y *style) isData() bool { return y.format == "csv" || y.format == "json" || y.format == "jsonl" }

type printOption struct {
	value   *string
	message string
	choices []string // nil for any text
}

func (y *style) options() map[string]printOption {
	return map[string]printOption{
		"format":       {&y.format, "Output format is %s.", Formats},
		"expanded":     {&y.expanded, "Expanded display is %s.", []string{"off", "on", "auto"}},
		"pager":        {&y.pager, "Pager usage is %s.", []string{"off", "on", "always"}},
		"footer":       {&y.footer, "Default footer is %s.", []string{"off", "on"}},
		"tuples_only":  {&y.tuplesOnly, "Tuples only is %s.", []string{"off", "on"}},
		"null":         {&y.null, `Null display is "%s".`, nil},
		"title":        {&y.title, `Title is "%s".`, nil},
		"fieldsep":     {&y.fieldSeparator, `Field separator is "%s".`, nil},
		"csv_fieldsep": {&y.csvSeparator, `Field separator for CSV is "%s".`, nil},
	}
}

func (y *style) optionNames() []string { return slices.Sorted(maps.Keys(y.options())) }

func (y *style) set(name, value string) (err error) {
	option, ok := y.options()[name]
	switch {
	case !ok:
		err = fmt.Errorf("unknown print option %q (supported: %s)", name, strings.Join(y.optionNames(), ", "))
	case name == "csv_fieldsep" && (len(value) != 1 || strings.ContainsAny(value, "\"\r\n")):
		err = fmt.Errorf("%s must be one byte, and no quote or line break", name)
	case option.choices != nil:
		value, err = choose(name, value, option.choices...)
	}
	if err == nil {
		*option.value = value
	}
	return err
}

func (s *Shell) pset(c call) error {
	options := s.style.options()
	if len(c.args) == 0 {
		for _, name := range s.style.optionNames() {
			fmt.Fprintf(s.stdout, "%-24s %s\n", name, *options[name].value)
		}
		return nil
	}
	name, value := c.arg(0), c.arg(1)
	option, known := options[name]
	if known && len(c.args) == 1 && name != "title" {
		if value = *option.value; slices.Contains(option.choices, "off") {
			value = onOff(value == "off")
		}
	}
	err := s.style.set(name, value)
	if silent := len(c.args) > 1 && (name == "tuples_only" || name == "footer"); err == nil && !silent {
		s.confirm(option.message, *option.value)
	}
	return err
}

// psetShorthand returns a command such as \x.
func psetShorthand(option string) func(*Shell, call) error {
	return func(s *Shell, c call) error { return s.pset(call{args: append([]string{option}, c.args...)}) }
}

func (s *Shell) toggleAligned(call) error {
	format := "aligned"
	if s.style.format == "aligned" || s.style.format == "plain" {
		format = "unaligned"
	}
	return s.pset(call{args: []string{"format", format}})
}
