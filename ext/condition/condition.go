// Package condition reads and writes what several extensions ask for: operands joined by &, | and !, with parentheses.
package condition

import (
	"strings"

	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/types/term"
)

// Condition is an operand, or others joined by an operator.
type Condition[T any] struct {
	Op          byte // 0 of an operand
	Operand     T
	Left, Right *Condition[T] // ! has the right one alone
	depth       int
}

// Syntax is how an extension writes conditions.
type Syntax[T any] struct {
	// Operand reads the one that a text begins with, and gives what is behind it.
	Operand func(text string) (value T, rest string, err error)
	// Before and Behind tell the characters that are passed over there.
	Before, Behind func(rune) bool
	// Waiting is how many operators may wait for their operands within the same parentheses, and Many the error for more.
	Waiting int
	Many    *pgerr.Error
}

// deepest is how deep conditions are nested, and parentheses. So one that was read can be read again from what Append writes.
const deepest = 8000

// Parse reads a condition.
func (s *Syntax[T]) Parse(text string) (*Condition[T], error) {
	r := &reader[T]{Syntax: s, text: text}
	c, err := r.either()
	switch {
	case err != nil:
		return nil, err
	case r.operator() != 0:
		return nil, wrong()
	case c.depth > deepest:
		return nil, pgerr.TooDeep()
	}
	return c, nil
}

func wrong() error { return pgerr.New(pgerr.SyntaxError, "syntax error") }

// reader takes a text apart.
type reader[T any] struct {
	*Syntax[T]
	text    string
	depth   int // of parentheses
	waiting int
	memory  budget.Growth
}

// operator is the sign behind an operand, 0 at the end.
func (r *reader[T]) operator() byte {
	if r.text = strings.TrimLeftFunc(r.text, r.Behind); r.text == "" {
		return 0
	}
	return r.text[0]
}

func (r *reader[T]) either() (*Condition[T], error) { return r.joined('|', r.both) }
func (r *reader[T]) both() (*Condition[T], error)   { return r.joined('&', r.one) }

func (r *reader[T]) joined(op byte, part func() (*Condition[T], error)) (*Condition[T], error) {
	c, err := part()
	for err == nil && r.operator() == op {
		var right *Condition[T]
		if right, err = r.next(part); err == nil {
			c = join(op, c, right)
		}
	}
	return c, err
}

func join[T any](op byte, left, right *Condition[T]) *Condition[T] {
	c := &Condition[T]{Op: op, Left: left, Right: right, depth: right.depth + 1}
	if left != nil {
		c.depth = max(c.depth, left.depth+1)
	}
	return c
}

// next reads what stands behind an operator.
func (r *reader[T]) next(part func() (*Condition[T], error)) (*Condition[T], error) {
	if r.waiting++; r.waiting > r.Waiting {
		return nil, r.Many
	}
	const bytesPerOperator = 128
	if err := r.memory.Add(bytesPerOperator); err != nil {
		return nil, err
	}
	r.text = r.text[1:]
	c, err := part()
	r.waiting--
	return c, err
}

func (r *reader[T]) one() (*Condition[T], error) {
	r.text = strings.TrimLeftFunc(r.text, r.Before)
	switch {
	case strings.HasPrefix(r.text, "!"):
		c, err := r.next(r.one)
		if err != nil {
			return nil, err
		}
		return join('!', nil, c), nil
	case strings.HasPrefix(r.text, "("):
		if r.depth++; r.depth > deepest {
			return nil, pgerr.TooDeep()
		}
		outside := r.waiting
		r.text, r.waiting = r.text[1:], 0
		c, err := r.either()
		if err == nil && r.operator() != ')' {
			err = wrong()
		}
		if err != nil {
			return nil, err
		}
		r.text, r.waiting = r.text[1:], outside
		r.depth--
		return c, nil
	}
	value, rest, err := r.Operand(r.text)
	r.text = rest
	return &Condition[T]{Operand: value}, err
}

// Append writes the condition as PostgreSQL does.
func (c *Condition[T]) Append(dst []byte, operand func(dst []byte, value T) []byte) []byte {
	return c.append(dst, true, operand)
}

// append does so; first is of one that needs no parentheses.
func (c *Condition[T]) append(b []byte, first bool, operand func([]byte, T) []byte) []byte {
	switch {
	case c.Op == 0:
		return operand(b, c.Operand)
	case c.Op == '!' && c.Right.Op != 0:
		return append(c.Right.append(append(b, "!( "...), true, operand), " )"...)
	case c.Op == '!':
		return c.Right.append(append(b, '!'), false, operand)
	case c.Op == '|' && !first:
		return append(c.append(append(b, "( "...), true, operand), " )"...)
	}
	b = append(append(append(c.Left.append(b, false, operand), ' '), c.Op), ' ')
	return c.Right.append(b, false, operand)
}

// Holds tells whether the condition is met, from which operands are there.
func (c *Condition[T]) Holds(there func(T) bool) bool {
	switch c.Op {
	case 0:
		return there(c.Operand)
	case '!':
		return !c.Right.Holds(there)
	case '&':
		return c.Left.Holds(there) && c.Right.Holds(there)
	}
	return c.Left.Holds(there) || c.Right.Holds(there)
}

// Demands is what the terms of everything have that meets the condition, from what those have where an operand is there.
func (c *Condition[T]) Demands(of func(T) term.Query) term.Query {
	switch c.Op {
	case 0:
		return of(c.Operand)
	case '!':
		return term.Query{}
	}
	return term.Query{Any: c.Op == '|', Of: []term.Query{c.Left.Demands(of), c.Right.Demands(of)}}
}
