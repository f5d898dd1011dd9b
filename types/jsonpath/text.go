package jsonpath

import (
	"strconv"
	"strings"

	"datapunk/types/jsonb"
)

// AppendText appends the path that a text is, as jsonpath_out prints it.
func AppendText(dst []byte, text string) []byte {
	p, err := Parse(text)
	if err != nil { // never of a value of the type
		return append(dst, text...)
	}
	return p.AppendText(dst)
}

// AppendText appends a path as jsonpath_out prints it.
func (p *Path) AppendText(dst []byte) []byte {
	if p.strict {
		dst = append(dst, "strict "...)
	}
	return p.first.append(dst, true)
}

// rank returns an operator's precedence. An operand that binds no tighter is parenthesized.
func (k kind) rank() int {
	switch k {
	case or:
		return 0
	case and:
		return 1
	case equal, notEqual, less, lessEqual, greater, greaterEqual, startsWith:
		return 2
	case add, subtract:
		return 3
	case multiply, divide, modulo:
		return 4
	case plus, minus:
		return 5
	}
	return 6
}

// append prints a node and those after it; enclose says
// that operators want parentheses.
func (n *node) append(dst []byte, enclose bool) []byte {
	operand := func(o *node) { dst = o.append(dst, o.kind.rank() <= n.kind.rank()) }
	between := func(before string, o *node, after string) {
		dst = append(dst, before...)
		if o != nil {
			dst = o.append(dst, false)
		}
		dst = append(dst, after...)
	}
	open, shut := "", ""
	if enclose {
		open, shut = "(", ")"
	}
	switch n.kind {
	case nullValue:
		dst = append(dst, "null"...)
	case boolValue:
		dst = strconv.AppendBool(dst, n.truth)
	case numberValue:
		if n.next != nil {
			dst = append(n.number.AppendText(append(dst, '(')), ')')
		} else {
			dst = n.number.AppendText(dst)
		}
	case stringValue:
		dst = jsonb.AppendQuoted(dst, n.text)
	case variable:
		dst = jsonb.AppendQuoted(append(dst, '$'), n.text)
	case member:
		dst = jsonb.AppendQuoted(append(dst, '.'), n.text)
	case root:
		dst = append(dst, '$')
	case current:
		dst = append(dst, '@')
	case last:
		dst = append(dst, "last"...)
	case plus, minus:
		dst = append(append(dst, open...), operators[n.kind]...)
		operand(n.left)
		dst = append(dst, shut...)
	case likeRegex:
		dst = append(dst, open...)
		operand(n.left)
		dst = jsonb.AppendQuoted(append(dst, " like_regex "...), n.text)
		if n.flags != "" {
			dst = append(append(append(dst, ` flag "`...), n.flags...), '"')
		}
		dst = append(dst, shut...)
	case not:
		between("!(", n.left, ")")
	case isUnknown:
		between("(", n.left, ") is unknown")
	case exists:
		between("exists (", n.left, ")")
	case filter:
		between("?(", n.left, ")")
	case anyMember:
		dst = append(dst, ".*"...)
	case anyElement:
		dst = append(dst, "[*]"...)
	case elements:
		for i, s := range n.ranges {
			between(map[bool]string{true: "[", false: ","}[i == 0], s.from, "")
			if s.to != nil {
				between(" to ", s.to, "")
			}
		}
		dst = append(dst, ']')
	case anyLevel:
		dst = n.appendLevels(append(dst, ".**"...))
	case method:
		dst = append(dst, "."+n.text+"("+strings.Join(n.args, ",")+")"...)
	case datetimeMethod:
		between(".datetime(", n.left, ")")
	default:
		dst = append(dst, open...)
		operand(n.left)
		dst = append(append(append(dst, ' '), operators[n.kind]...), ' ')
		operand(n.right)
		dst = append(dst, shut...)
	}
	if n.next != nil {
		dst = n.next.append(dst, true)
	}
	return dst
}

func (n *node) appendLevels(dst []byte) []byte {
	level := func(v uint32) {
		if v == deepest {
			dst = append(dst, "last"...)
		} else {
			dst = strconv.AppendUint(dst, uint64(v), 10)
		}
	}
	if n.from == 0 && n.to == deepest {
		return dst
	}
	dst = append(dst, '{')
	level(n.from)
	if n.to != n.from {
		dst = append(dst, " to "...)
		level(n.to)
	}
	return append(dst, '}')
}
