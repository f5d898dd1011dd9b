package parser

import (
	"bytes"
	"strconv"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/reflect/protoreflect"

	"datapunk/internal/sqlscan"
)

// Programs insert thousands of rows with one VALUES, and look up thousands of keys with one IN. The grammar is slow for each
// literal. So in a long list of plain literals, it sees only the first two items, with blanks in place of the others. Those are
// parsed here and spliced into its tree. All offsets stay valid.
const (
	longText = 8 << 10 // is worth a look
	longList = 64      // literals
	manyRows = 16
)

// shortened is a text without the items of its long lists.
type shortened struct {
	sql   string
	text  []byte // nil if nothing was cut
	cuts  map[int32]*cut
	saved int // bytes
	nodes int // the literals of rows for which nodes were made
	literals
}

// cut is a run of items that were removed after another item, which is identified by the offset of its first literal.
type cut struct {
	items []*pg.Node
	rows  bool // of literals
	done  bool
}

// shorten finds the long lists of a text.
func shorten(sql string) *shortened {
	s := &shortened{sql: sql, cuts: map[int32]*cut{}}
	for i := 0; i < len(sql); {
		switch c, end := sql[i], skipInert(sql, i); {
		case end > i:
			i = end
		case c == '(' || c == '[':
			i = s.list(i)
		case sqlscan.IsIdentStart(c):
			for i < len(sql) && sqlscan.IsIdent(sql[i]) {
				i++
			}
		default:
			i++
		}
	}
	return s
}

// list cuts the list that starts at a bracket, or the rows of which that is the first. It returns the offset at which to
// continue.
func (s *shortened) list(open int) int {
	first, end := s.row(s.sql, open)
	if first == nil {
		return open + 1
	}
	var rows []*pg.Node
	second, from, last := int32(0), 0, end
	for at := another(s.sql, end); at > 0 && s.sql[open] == '('; at = another(s.sql, last) {
		if s.nodes >= maxUnpacked && len(rows) >= manyRows {
			if packed, end := pack(s.sql, at); packed != nil {
				rows, last = append(rows, packed), end
				continue
			}
		}
		row, end := s.row(s.sql, at)
		if row == nil {
			break
		}
		if last = end; from == 0 {
			second, from = offset(row[0]), end
			continue
		}
		rows, s.nodes = append(rows, s.listOf(row)), s.nodes+len(row)
	}
	switch {
	case len(rows) >= manyRows:
		s.cut(second, &cut{items: rows, rows: true}, from, last)
		return last
	case from == 0 && len(first) >= longList:
		s.cut(offset(first[1]), &cut{items: first[2:]}, s.behind(first[1]), end-1)
	}
	return end
}

// another returns the offset of the row after the one that ends at end, or 0.
func another(sql string, end int) int {
	i := blanks(sql, end)
	if i == len(sql) || sql[i] != ',' {
		return 0
	}
	if i = blanks(sql, i+1); i == len(sql) || sql[i] != '(' {
		return 0
	}
	return i
}

// behind returns the offset of the comma after a literal.
func (s *shortened) behind(n *pg.Node) int {
	_, end := (&literals{}).literal(s.sql, int(offset(n)))
	return blanks(s.sql, end)
}

func (s *shortened) cut(after int32, c *cut, from, to int) {
	if s.text == nil {
		s.text = []byte(s.sql)
	}
	for i := from; i < to; i++ {
		s.text[i] = ' '
	}
	s.cuts[after] = c
	s.saved += to - from
}

// parse returns the tree of a text that consists mostly of lists of literals. It returns nil for any other text, or if the
// grammar must see the whole text.
func (s *shortened) parse(mark string) *pg.ParseResult {
	if 2*s.saved < len(s.sql) {
		return nil
	}
	tree, err := treeOf(string(bytes.TrimRight(s.text, " ")), mark)
	if err != nil || !s.restore(tree) {
		return nil
	}
	return tree
}

// restore splices the removed items into the tree, and reports whether all of them were placed.
func (s *shortened) restore(tree *pg.ParseResult) bool {
	s.walk(tree.ProtoReflect())
	for _, c := range s.cuts {
		if !c.done {
			return false
		}
	}
	return true
}

func (s *shortened) walk(m protoreflect.Message) {
	if _, ok := m.Interface().(*pg.TypeName); ok {
		return
	}
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.Message() == nil:
		case f.IsList():
			list := v.List()
			for i := range list.Len() {
				s.walk(list.Get(i).Message())
			}
		default:
			s.walk(v.Message())
		}
		return true
	})
	switch n := m.Interface().(type) {
	case *pg.SelectStmt:
		n.ValuesLists = s.whole(n.ValuesLists)
	case *pg.List:
		n.Items = s.whole(n.Items)
	case *pg.RowExpr:
		n.Args = s.whole(n.Args)
	case *pg.FuncCall:
		n.Args = s.whole(n.Args)
	case *pg.A_ArrayExpr:
		n.Elements = s.whole(n.Elements)
	}
}

// whole returns a list with its removed items restored.
func (s *shortened) whole(items []*pg.Node) []*pg.Node {
	var out []*pg.Node
	for i, n := range items {
		if out != nil {
			out = append(out, n)
		}
		at, rows := offset(n), false
		if l := n.GetList(); l != nil && len(l.Items) > 0 {
			at, rows = offset(l.Items[0]), true
		}
		if at < 0 {
			continue
		}
		if c := s.cuts[at]; c != nil && c.rows == rows && !c.done {
			if out == nil {
				out = append(make([]*pg.Node, 0, len(items)+len(c.items)), items[:i+1]...)
			}
			out = append(out, c.items...)
			c.done = true
		}
	}
	if out == nil {
		return items
	}
	return out
}

// offset returns the location of a literal, or -1 for any other node.
func offset(n *pg.Node) int32 {
	switch n := n.Node.(type) {
	case *pg.Node_AConst:
		return n.AConst.Location
	case *pg.Node_ParamRef:
		return n.ParamRef.Location
	case *pg.Node_SetToDefault:
		return n.SetToDefault.Location
	}
	return -1
}

func blanks(sql string, i int) int {
	for i < len(sql) && (sql[i] == ' ' || sql[i] == '\n' || sql[i] == '\t' || sql[i] == '\r') {
		i++
	}
	return i
}

// literals makes the nodes of literals, many at a time.
type literals struct {
	items    []*pg.Node // of the row that is read
	integers []integerNode
	strings  []stringNode
	lists    []listNode
	kept     []*pg.Node
}

type integerNode struct {
	node  pg.Node
	kind  pg.Node_AConst
	value pg.A_Const
	of    pg.A_Const_Ival
	n     pg.Integer
}

type stringNode struct {
	node  pg.Node
	kind  pg.Node_AConst
	value pg.A_Const
	of    pg.A_Const_Sval
	s     pg.String
}

type listNode struct {
	node pg.Node
	kind pg.Node_List
	list pg.List
}

const nodesAtOnce = 256

func next[T any](free *[]T) *T {
	if len(*free) == 0 {
		*free = make([]T, nodesAtOnce)
	}
	x := &(*free)[0]
	*free = (*free)[1:]
	return x
}

// row parses a bracketed list of literals, and returns the offset after it. It returns nil if the list has anything else.
func (l *literals) row(sql string, open int) (items []*pg.Node, end int) {
	shut := byte(')')
	if sql[open] == '[' {
		shut = ']'
	}
	l.items = l.items[:0]
	for i := open + 1; ; i++ {
		n, end := l.literal(sql, blanks(sql, i))
		if n == nil {
			return nil, 0
		}
		l.items = append(l.items, n)
		if i = blanks(sql, end); i == len(sql) || sql[i] != ',' && sql[i] != shut {
			return nil, 0
		}
		if sql[i] == shut {
			return l.keep(), i + 1
		}
	}
}

func (l *literals) keep() []*pg.Node {
	n := len(l.items)
	if len(l.kept) < n {
		l.kept = make([]*pg.Node, max(n, 4*nodesAtOnce))
	}
	items := l.kept[:n:n]
	l.kept = l.kept[n:]
	copy(items, l.items)
	return items
}

func (l *literals) listOf(items []*pg.Node) *pg.Node {
	x := next(&l.lists)
	x.list.Items, x.kind.List, x.node.Node = items, &x.list, &x.kind
	return &x.node
}

// literal parses a token that the grammar turns into one node regardless of context: a number, a string, a parameter, NULL,
// TRUE, FALSE or DEFAULT.
func (l *literals) literal(sql string, at int) (n *pg.Node, end int) {
	if at == len(sql) {
		return nil, 0
	}
	switch c := sql[at]; {
	case c == '\'':
		return l.quoted(sql, at)
	case c >= '0' && c <= '9' || c == '-':
		return l.number(sql, at)
	case c == '$':
		if end = digits(sql, at+1); end == at+1 || end < len(sql) && sqlscan.IsIdent(sql[end]) {
			return nil, 0
		}
		number, err := strconv.ParseInt(sql[at+1:end], 10, 32)
		if err != nil {
			return nil, 0
		}
		return &pg.Node{Node: &pg.Node_ParamRef{ParamRef: &pg.ParamRef{Number: int32(number), Location: int32(at)}}}, end
	case sqlscan.IsIdentStart(c):
		for end = at; end < len(sql) && sqlscan.IsIdent(sql[end]); end++ {
		}
		return word(sql[at:end], at), end
	}
	return nil, 0
}

func word(s string, at int) *pg.Node {
	c := &pg.A_Const{Location: int32(at)}
	switch {
	case strings.EqualFold(s, "null"):
		c.Isnull = true
	case strings.EqualFold(s, "true"), strings.EqualFold(s, "false"):
		c.Val = &pg.A_Const_Boolval{Boolval: &pg.Boolean{Boolval: len(s) == len("true")}}
	case strings.EqualFold(s, "default"):
		return &pg.Node{Node: &pg.Node_SetToDefault{SetToDefault: &pg.SetToDefault{Location: int32(at)}}}
	default:
		return nil
	}
	return &pg.Node{Node: &pg.Node_AConst{AConst: c}}
}

func digits(sql string, i int) int {
	for i < len(sql) && sql[i] >= '0' && sql[i] <= '9' {
		i++
	}
	return i
}

func (l *literals) number(sql string, at int) (*pg.Node, int) {
	from := at
	if sql[at] == '-' {
		from++
	}
	end := digits(sql, from)
	if end == from {
		return nil, 0
	}
	whole := true
	if end < len(sql) && sql[end] == '.' {
		fraction := digits(sql, end+1)
		if fraction == end+1 {
			return nil, 0
		}
		end, whole = fraction, false
	}
	if end < len(sql) && (sqlscan.IsIdent(sql[end]) || sql[end] == '.') { // an exponent, or another system's digits
		return nil, 0
	}
	if whole {
		if n, err := strconv.ParseInt(sql[from:end], 10, 32); err == nil {
			if from > at {
				n = -n
			}
			x := next(&l.integers)
			x.n.Ival, x.of.Ival = int32(n), &x.n
			x.value.Val, x.value.Location = &x.of, int32(at)
			x.kind.AConst, x.node.Node = &x.value, &x.kind
			return &x.node, end
		}
	}
	return &pg.Node{Node: &pg.Node_AConst{AConst: &pg.A_Const{
		Val: &pg.A_Const_Fval{Fval: &pg.Float{Fval: sql[at:end]}}, Location: int32(at)}}}, end
}

func (l *literals) quoted(sql string, at int) (*pg.Node, int) {
	end := at + 1
	doubled := false
	for {
		n := strings.IndexByte(sql[end:], '\'')
		if n < 0 {
			return nil, 0
		}
		if end += n + 1; end == len(sql) || sql[end] != '\'' {
			break
		}
		doubled = true
		end++
	}
	text := sql[at+1 : end-1]
	if doubled {
		text = strings.ReplaceAll(text, "''", "'")
	}
	x := next(&l.strings)
	x.s.Sval, x.of.Sval = text, &x.s
	x.value.Val, x.value.Location = &x.of, int32(at)
	x.kind.AConst, x.node.Node = &x.value, &x.kind
	return &x.node, end
}
