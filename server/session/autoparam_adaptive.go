package session

import (
	"slices"
	"strings"

	"datapunk/internal/optimization"
	"datapunk/server/session/plancache"
	"datapunk/sql/parser"
	"datapunk/types/vector"
)

// Adaptive parameterization serves statements whose literals stay, but have too many values for a plan each. Literals that a session
// has seen to vary become parameters also as arguments of functions and casts, and where they are compared with a column.
// In the second case the statement has a plan for each class of selectivity (decision 095).

const (
	adaptAfter = 16 // statements that the session had no plan for
	maxClasses = 16 // plans of one statement
)

// variation observes which literals of a text change.
type variation struct {
	first  []string
	varies []bool
	seen   int
}

// add observes the literals of one statement. It returns true once, when it has seen enough.
func (v *variation) add(literals []parser.Literal) bool {
	if v.seen++; v.seen > adaptAfter {
		return false
	}
	for i, n := range literals {
		if v.seen == 1 {
			v.first, v.varies = append(v.first, strings.Clone(n.Text)), append(v.varies, false)
		}
		v.varies[i] = v.varies[i] || n.Text != v.first[i]
	}
	return v.seen == adaptAfter
}

// adaptsNow reports whether it is time to adapt a text. missed is true if the session has no statement for its present literals.
func (s *Session) adaptsNow(l *parser.Lifted, text *lift, missed bool) bool {
	if !s.env.Eval.Uses(optimization.AdaptiveParameterization) {
		return false
	}
	if s.env.Eval.FallsBack(optimization.AdaptiveParameterization) && text.variation.seen == 0 {
		text.variation = variation{varies: slices.Repeat([]bool{true}, len(l.Literals)), seen: adaptAfter}
		return true
	}
	return missed && text.variation.add(l.Literals)
}

// adapt learns a text again, with parameters for the literals that vary. It returns the statement, or nil if that gains nothing.
func (s *Session) adapt(sql string, l *parser.Lifted, text *lift) *lift {
	stay := slices.Clone(text.stay)
	for i, varies := range text.variation.varies {
		stay[i] = stay[i] && !varies
	}
	made, stay := s.learnAll(sql, l, stay, true)
	if made.prepared == nil || slices.Equal(stay, text.stay) {
		return nil
	}
	s.keepStudied(l, made, stay)
	return made
}

// classPlans holds a statement's plans by the class of its parameters. The plan of the current class is in the Prepared itself.
type classPlans struct {
	current plancache.Class
	others  map[plancache.Class]classPlan // nil before the first run
}

// classPlan has the fields of a Prepared that belong to one class.
type classPlan struct {
	cached *cachedPlan
	slow   []*vector.Vector
	own    int
}

// choose gives p the plan of a class, or none if the class is new.
func (c *classPlans) choose(p *Prepared, class plancache.Class) {
	switch {
	case c.others == nil || len(c.others) >= maxClasses:
		c.others = map[plancache.Class]classPlan{}
	case class == c.current:
		return
	default:
		c.others[c.current] = classPlan{p.cached, p.slow, p.own}
	}
	next := c.others[class]
	delete(c.others, class)
	c.current, p.cached, p.slow, p.own, p.others = class, next.cached, next.slow, next.own, nil
}
