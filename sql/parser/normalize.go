package parser

import (
	"math"
	"slices"
	"strconv"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/reflect/protoreflect"

	"datapunk/internal/sqlscan"
)

// Lifted is a statement's text normalized by removing its literals and comments. Statements that differ only in those have the
// same Key, and can share a parse tree and a plan.
type Lifted struct {
	Key      []byte
	Literals []Literal
}

// Literal is one literal of the text: a number, or a quoted string.
type Literal struct {
	Start int    // byte offset
	Text  string // digits, or the string without quotes
	Kind  LiteralKind
	// minus is the offset of a minus sign right before a number, -1 if none; the
	// grammar may have made it part of the constant.
	minus int
}

// LiteralKind is the type that the grammar gives a literal.
type LiteralKind byte

// The kinds, each with the letter that replaces it in a Key: an integer of 4 or 8 bytes, a larger integer, a number with a
// fraction, and a string of unknown type.
const (
	Int4    LiteralKind = '4'
	Int8    LiteralKind = '8'
	Large   LiteralKind = 'n'
	Decimal LiteralKind = 'd'
	String  LiteralKind = 's'
)

// Lift normalizes a text, reusing l. It returns false for anything that a simple scan could misread: several statements, hints,
// nested comments, dollar quotes, strings with a prefix or a backslash, and numbers in forms other than 12 and 1.5. It handles
// only SELECT, INSERT, UPDATE and DELETE, optionally after WITH.
func (l *Lifted) Lift(sql string) bool {
	l.Key, l.Literals = l.Key[:0], l.Literals[:0]
	i := gap(sql, 0)
	if i < 0 || !liftable(sql[i:]) || len(sql) > 4096 {
		return false
	}
	for minus := -1; i >= 0 && i < len(sql); {
		if end := gap(sql, i); end != i {
			l.Key, i = append(l.Key, ' '), end
			continue
		}
		c, start := sql[i], i
		switch {
		case sqlscan.IsIdentStart(c):
			for i < len(sql) && (sqlscan.IsIdentStart(sql[i]) || sqlscan.IsDigit(sql[i])) {
				i++
			}
			if i < len(sql) && sql[i] == '\'' || i-start > MaxName { // E'', U&'', B'', X'', N''
				return false
			}
			l.Key = append(l.Key, sql[start:i]...)
		case sqlscan.IsDigit(c):
			i = l.number(sql, i, minus)
		case c == '\'':
			i = l.quoted(sql, i)
		case c == '"':
			end := strings.IndexByte(sql[i+1:], '"')
			if end < 0 || end > MaxName {
				return false
			}
			i += end + 2
			l.Key = append(l.Key, sql[start:i]...)
		case c == ';':
			return gap(sql, i+1) == len(sql)
		case c == '$' || c == '#' || c < ' ' || c == '&' && sqlscan.Prefixed(sql, i, "U"):
			return false
		default:
			l.Key, i = append(l.Key, c), i+1
		}
		if minus = -1; c == '-' {
			minus = start
		}
	}
	return i >= 0
}

// gap returns the offset behind the blanks and comments at i, or -1 at a comment that cannot be left out.
func gap(sql string, i int) int {
	for i < len(sql) {
		switch c := sql[i]; {
		case c == ' ' || c == '\n' || c == '\t' || c == '\r':
			i++
		case c == '-' && strings.HasPrefix(sql[i:], "--"):
			i = sqlscan.LineEnd(sql, i)
		case c == '/' && strings.HasPrefix(sql[i:], "/*"):
			n := strings.Index(sql[i+2:], "*/")
			if n < 0 || sql[i+2] == '+' || strings.Contains(sql[i+2:i+3+n], "/*") {
				return -1
			}
			i += n + 4
		default:
			return i
		}
	}
	return i
}

// number extracts the number at start, and returns the offset after it, or -1.
func (l *Lifted) number(sql string, start, minus int) int {
	digits := func(i int) int {
		for i < len(sql) && sqlscan.IsDigit(sql[i]) {
			i++
		}
		return i
	}
	end, kind := digits(start), Decimal
	if end+1 < len(sql) && sql[end] == '.' && sqlscan.IsDigit(sql[end+1]) {
		end = digits(end + 1)
	} else {
		kind = integerKind(sql[start:end])
	}
	if end < len(sql) && (sqlscan.IsIdentStart(sql[end]) || sql[end] == '.') || sql[start-1] == '.' {
		return -1
	}
	l.add(Literal{Start: start, Text: sql[start:end], Kind: kind, minus: minus})
	return end
}

// quoted extracts the string at start, and returns the offset after it, or -1.
func (l *Lifted) quoted(sql string, start int) int {
	end, _ := sqlscan.QuoteEnd(sql, start+1, "'", false)
	whole := sql[start:end]
	if unclosed := strings.Count(whole, "'")%2 != 0; unclosed || strings.Contains(whole, `\`) || sqlscan.Continuation(sql, end) >= 0 {
		return -1
	}
	l.add(Literal{Start: start, Text: strings.ReplaceAll(whole[1:len(whole)-1], "''", "'"), Kind: String, minus: -1})
	return end
}

func (l *Lifted) add(n Literal) {
	l.Literals, l.Key = append(l.Literals, n), append(l.Key, '#', byte(n.Kind))
}

// liftable reports whether a statement's first word allows its literals to be lifted.
func liftable(sql string) bool {
	for _, word := range []string{"select", "update", "insert", "delete", "with"} {
		if len(sql) > len(word) && strings.EqualFold(sql[:len(word)], word) {
			return true
		}
	}
	return false
}

// integerKind classifies an integer literal by its size.
func integerKind(digits string) LiteralKind {
	n, err := strconv.ParseInt(digits, 10, 64)
	switch {
	case err != nil, n == -math.MinInt32: // its type depends on its sign
		return Large
	case n > math.MaxInt32:
		return Int8
	}
	return Int4
}

// Parameterize replaces a statement's literals, except those marked in stay, by parameters numbered from $1. negative reports
// which numbers include a preceding minus sign. If a literal is more than an operand or a value to store, such as a type's
// length, ORDER BY 1 or a named column, it marks that in stay and returns ok = false; the statement is then unusable. If
// arguments is set, the arguments of functions and casts and the elements of arrays may become parameters too.
func (l *Lifted) Parameterize(s *Statement, stay []bool, arguments bool) (negative []bool, ok bool) {
	p := &parameters{arguments: arguments, at: map[int32]int{}, negative: make([]bool, len(l.Literals)), found: make([]bool, len(l.Literals)), numbers: make([]int32, len(l.Literals))}
	next := int32(1)
	for i, n := range l.Literals {
		if stay[i] {
			continue
		}
		p.numbers[i] = next
		next++
		p.at[int32(n.Start)] = i
		if n.minus >= 0 {
			p.at[int32(n.minus)] = i
		}
	}
	p.starts = l.Literals
	p.walk(s.Node.ProtoReflect(), false)
	ok = true
	for i, f := range p.found {
		if !f && !stay[i] {
			stay[i], ok = true, false
		}
	}
	return p.negative, ok
}

type parameters struct {
	at       map[int32]int
	starts   []Literal
	negative []bool
	found    []bool
	numbers  []int32
	// arguments is set while the walk is in a part of the statement whose function arguments may be parameters.
	arguments bool
}

// operands are the fields under which a constant is an operand or a stored value.
var operands = map[protoreflect.FullName]bool{
	"pg_query.A_Expr.lexpr": true, "pg_query.A_Expr.rexpr": true, "pg_query.List.items": true, "pg_query.SelectStmt.values_lists": true,
}

// walk traverses the tree. operand says that a constant at this node may become a parameter.
func (p *parameters) walk(m protoreflect.Message, operand bool) {
	if _, ok := m.Interface().(*pg.InferClause); ok { // its values determine the index of ON CONFLICT
		return
	}
	if n, ok := m.Interface().(*pg.Node); ok {
		if c := n.GetAConst(); c != nil {
			if i, known := p.at[c.Location]; known {
				if !operand || p.found[i] {
					p.found[i] = false
					delete(p.at, c.Location)
					return
				}
				p.found[i] = true
				p.negative[i] = int(c.Location) != p.starts[i].Start
				n.Node = &pg.Node_ParamRef{ParamRef: &pg.ParamRef{Number: p.numbers[i], Location: c.Location}}
			}
			return
		}
		for _, c := range searchPointConstants(n.GetAExpr()) {
			p.walk(c.ProtoReflect(), true)
		}
		if n.GetTypeCast() != nil || n.GetFuncCall() != nil || n.GetSortBy() != nil || n.GetTypeName() != nil {
			operand = false
		}
	}
	update := false
	if s, ok := m.Interface().(*pg.UpdateStmt); ok {
		update = len(s.TargetList) > 0
	}
	sets := hasGroupingSets(m)
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		if f.Message() == nil || sets && f.Name() != "from_clause" && f.Name() != "where_clause" {
			return true
		}
		inner := operand && f.ContainingOneof() != nil || operands[f.FullName()]
		if r, ok := m.Interface().(*pg.ResTarget); ok && f.Name() == "val" && r.Name != "" {
			inner = operand
		}
		if update && f.Name() == "target_list" || p.arguments && isArgument(m, f) {
			inner = true
		}
		if p.arguments && needsConstantArguments(m, f) {
			p.arguments = false
			defer func() { p.arguments = true }()
		}
		if f.IsList() {
			list := v.List()
			for i := range list.Len() {
				p.walk(list.Get(i).Message(), inner)
			}
		} else {
			p.walk(v.Message(), inner)
		}
		return true
	})
}

// isArgument reports whether a field holds the arguments of a function, the elements of an array, or the argument of a cast. A cast
// with modifiers is excepted, since they decide how a literal is read: interval '1' day.
func isArgument(m protoreflect.Message, f protoreflect.FieldDescriptor) bool {
	switch n := m.Interface().(type) {
	case *pg.FuncCall:
		return f.Name() == "args"
	case *pg.A_ArrayExpr:
		return true
	case *pg.TypeCast:
		return f.Name() == "arg" && len(n.TypeName.Typmods) == 0
	}
	return false
}

// needsConstantArguments reports whether the arguments below a field must remain constants. Those of a function in FROM may determine
// its columns, and an output column is matched with sort and grouping keys by its spelling.
func needsConstantArguments(m protoreflect.Message, f protoreflect.FieldDescriptor) bool {
	switch n := m.Interface().(type) {
	case *pg.RangeFunction, *pg.RangeTableFunc, *pg.RangeTableSample, *pg.TypeName:
		return true
	case *pg.SelectStmt:
		keys := slices.ContainsFunc(n.SortClause, func(key *pg.Node) bool { return key.GetSortBy().GetNode().GetColumnRef() == nil })
		return (keys || len(n.GroupClause)+len(n.DistinctClause) > 0) && f.Name() != "from_clause" && f.Name() != "where_clause"
	}
	return false
}

// searchPointConstants returns the constants from which an operand of a distance operator is built, as in geom <-> ST_Point(1, 2).
// They differ in each nearest-neighbour search, whereas other function arguments tend to repeat and may decide the plan.
func searchPointConstants(e *pg.A_Expr) (constants []*pg.Node) {
	if len(e.GetName()) != 1 || e.Name[0].GetString_().GetSval() != "<->" {
		return nil
	}
	for _, side := range []*pg.Node{e.Lexpr, e.Rexpr} {
		if more, ok := appendConstants(constants, side); ok {
			constants = more
		}
	}
	return constants
}

// appendConstants appends the leaves of n, and reports whether it consists only of constants, calls and casts without modifiers.
func appendConstants(list []*pg.Node, n *pg.Node) (_ []*pg.Node, ok bool) {
	if n.GetAConst() != nil {
		return append(list, n), true
	}
	if cast := n.GetTypeCast(); cast != nil && len(cast.TypeName.Typmods) == 0 {
		return appendConstants(list, cast.Arg)
	}
	for _, arg := range n.GetFuncCall().GetArgs() {
		if list, ok = appendConstants(list, arg); !ok {
			break
		}
	}
	return list, ok
}

// hasGroupingSets reports whether m is a SELECT with grouping sets. Its keys must be spelled identically everywhere: a + $1
// would not match the key a + $2, and would be computed from the key a, which is null in other grouping sets.
func hasGroupingSets(m protoreflect.Message) bool {
	s, ok := m.Interface().(*pg.SelectStmt)
	return ok && slices.ContainsFunc(s.GroupClause, func(n *pg.Node) bool { return n.GetGroupingSet() != nil })
}
