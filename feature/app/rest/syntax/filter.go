package syntax

import (
	"slices"
	"strings"
)

// operator reads what precedes a filter's value, such as "not.like(any).". It consumes nothing if there is none.
func (s *scanner) operator(c *Condition) (found bool) {
	start := s.rest
	c.Not = s.accept("not.")
	c.Operator = s.until(".(")
	if s.accept("(") {
		c.Modifier = s.until(")")
		s.accept(")")
	}
	switch c.Operator {
	case "eq", "gt", "gte", "lt", "lte", "like", "ilike", "match", "imatch":
		found = c.Modifier == "" || c.Modifier == "any" || c.Modifier == "all"
	case "neq", "in", "is", "isdistinct", "cs", "cd", "ov", "sl", "sr", "nxl", "nxr", "adj":
		found = c.Modifier == ""
	case "fts", "plfts", "phfts", "wfts":
		found = true
	}
	if found = found && s.accept("."); !found {
		s.rest = start
	}
	return found
}

// filter reads an operator and its value, which outside a logic tree is the rest of the input.
func (s *scanner) filter(f Field, inTree bool) Condition {
	c := Condition{Field: f}
	switch {
	case !s.operator(&c):
		s.fail(`"not" or operator (eq, gt, ...)`)
	case c.Operator == "in":
		c.List = s.values()
	case !inTree:
		c.Value = s.take(len(s.rest))
	case s.at("{"):
		c.Value = s.until("}") + "}"
		s.expect("}")
	default:
		c.Value = s.value()
	}
	if c.Operator == "is" {
		c.Value = strings.ToLower(strings.TrimSpace(c.Value))
		if !slices.Contains([]string{"null", "not_null", "true", "false", "unknown"}, c.Value) {
			s.fail("null, not_null, true, false or unknown")
		}
	}
	return c
}

// value reads an element of a list. Quotes count only if they enclose all of it.
func (s *scanner) value() string {
	start := s.rest
	if text, ok := s.quoted(); ok && (s.at(",") || s.at(")")) {
		return text
	}
	s.rest = start
	return s.until(",)")
}

func (s *scanner) values() (values []string) {
	s.skipSpace()
	s.expect("(")
	s.skipSpace()
	for more := !s.at(")"); more; more = s.accept(",") {
		values = append(values, s.value())
	}
	s.expect(")")
	return values
}

func (s *scanner) operands(depth int) []Condition {
	s.limit(depth, MaxDepth, "levels of logic operators")
	s.skipSpace()
	s.expect("(")
	operands := list(s, func() Condition { return s.operand(depth) })
	s.expect(")")
	return operands
}

func (s *scanner) operand(depth int) Condition {
	start := s.rest
	not := s.accept("not.")
	if word := strings.TrimSpace(s.until(".(")); (word == "and" || word == "or") && s.at("(") {
		return Condition{Not: not, Operator: word, Operands: s.operands(depth + 1)}
	}
	s.rest = start
	f := s.field()
	s.expect(".")
	return s.filter(f, true)
}
