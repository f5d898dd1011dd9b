// Package connector has what the wrappers of brokers, document stores and APIs share: option checks, connections, payload decoding
// and the conversion of records to rows.
package connector

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"datapunk/ext/secret"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

// Check validates the value of an option. Its error must not quote the value, which may be secret. A nil Check accepts any value.
type Check func(value string) error

// Checks are the valid options of an object.
type Checks map[string]Check

// With returns the union of two sets of options.
func (c Checks) With(more Checks) Checks {
	all := maps.Clone(c)
	maps.Copy(all, more)
	return all
}

// Validate checks an option list.
func (c Checks) Validate(options fdw.Options) error {
	for _, o := range options {
		check, known := c[o.Name]
		if !known {
			hint := "There are no valid options in this context."
			if len(c) > 0 {
				hint = "Valid options in this context are: " + strings.Join(slices.Sorted(maps.Keys(c)), ", ")
			}
			return pgerr.Newf(pgerr.FdwInvalidOptionName, "invalid option \"%s\"", o.Name).WithHint("%s", hint)
		}
		if check != nil {
			if err := check(o.Value); err != nil {
				return Invalid("invalid value for option \"%s\": %v", o.Name, err)
			}
		}
	}
	return nil
}

// Spec describes a wrapper's options. Embedding it provides Validate and Estimate of fdw.Wrapper.
type Spec struct {
	Server, Mapping, Table, Column Checks
	// Required options must be set on each object for which they are valid.
	Required []string
}

// Validate implements fdw.Wrapper.
func (s *Spec) Validate(_ *function.Env, object fdw.Object, options fdw.Options) error {
	checks := map[fdw.Object]Checks{fdw.OfServer: s.Server, fdw.OfUserMapping: s.Mapping, fdw.OfTable: s.Table, fdw.OfColumn: s.Column}[object]
	for _, o := range options {
		if object == fdw.OfUserMapping && checks[o.Name] != nil && secret.IsReference(o) {
			checks = checks.With(Checks{o.Name: nil}) // Open checks the secret itself
		}
	}
	if err := checks.Validate(options); err != nil {
		return err
	}
	for _, name := range s.Required {
		if _, valid := checks[name]; valid && Text(options, name) == "" {
			return pgerr.Newf(pgerr.FdwDynamicParameterValueNeeded, "option \"%s\" is required", name)
		}
	}
	return nil
}

// Estimate implements fdw.Wrapper without contacting the source. The startup cost discourages rescans, each of which connects.
func (*Spec) Estimate(_ *function.Env, t *fdw.Table) fdw.Estimate {
	e := fdw.Estimate{Rows: 10_000, Startup: 20_000, PerRow: 2}
	if t.AnalyzedRows > 0 {
		e.Rows = t.AnalyzedRows
	}
	return e
}

// Invalid returns the error for a wrong value or combination of options.
func Invalid(format string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.FdwInvalidAttributeValue, format, args...)
}

// OneOf accepts the listed values.
func OneOf(values ...string) Check {
	return func(value string) error {
		if !slices.Contains(values, value) {
			return errors.New("must be one of " + strings.Join(values, ", "))
		}
		return nil
	}
}

// Between accepts a range of integers.
func Between(low, high int) Check {
	return func(value string) error {
		if n, err := strconv.Atoi(value); err != nil || n < low || n > high {
			return fmt.Errorf("must be an integer between %d and %d", low, high)
		}
		return nil
	}
}

// Boolean accepts the values that Bool reads.
func Boolean(value string) error { return OneOf("true", "false", "on", "off")(strings.ToLower(value)) }

// Text returns an option, or "".
func Text(options fdw.Options, name string) string {
	value, _ := options.Get(name)
	return value
}

// Bool reports whether a validated option is true.
func Bool(options fdw.Options, name string) bool {
	value := strings.ToLower(Text(options, name))
	return value == "true" || value == "on"
}

// Int returns a validated option, or fallback if it is not set.
func Int(options fdw.Options, name string, fallback int) int {
	if n, err := strconv.Atoi(Text(options, name)); err == nil {
		return n
	}
	return fallback
}

// List splits a comma-separated value.
func List(value string) []string { return strings.Split(strings.ReplaceAll(value, " ", ""), ",") }
