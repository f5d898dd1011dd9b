package textsearch

import (
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"strconv"
	"strings"

	"datapunk/internal/pgerr"
)

// Op is the operator of a query's node.
type Op uint8

// The operators, with their numbers in the wire format. Stop is the placeholder of a stop word, until simplification removes
// it.
const (
	Word Op = iota
	Not
	And
	Or
	Phrase
	Stop
)

// priority has the precedence of each operator.
var priority = [...]int{Not: 4, Phrase: 3, And: 2, Or: 1}

// Node is a word, or an operator with its operands. Not has only a right operand.
type Node struct {
	Op          Op
	Prefix      bool  // of a Word: whatever begins with it
	Weights     uint8 // for a Word: a mask of the accepted weights, where 1 is D and 8 is A; 0 accepts all
	Distance    int   // of a Phrase: from the left operand to the right one
	Word        string
	Left, Right *Node
	depth       int
}

// Query is a tsquery; nil has no words.
type Query = *Node

// maxDepth limits the nesting of nodes, to protect the stack. A chain of operators is as deep as it is long.
const maxDepth = 1 << 18

// NewNode makes an operator.
func NewNode(op Op, distance int, left, right *Node) *Node {
	n := &Node{Op: op, Distance: distance, Left: left, Right: right, depth: right.depth + 1}
	if left != nil {
		n.depth = max(n.depth, left.depth+1)
	}
	return n
}

// Check returns an error if a query is too deep.
func (n *Node) Check() error {
	if n != nil && n.depth > maxDepth {
		return pgerr.TooDeep()
	}
	return nil
}

// DecodeQuery reads a stored query, whose memory it shares.
func DecodeQuery(stored string) Query {
	q, _ := ReadQuery(stored)
	return q
}

// ReadQuery reads a query that comes over the wire.
func ReadQuery(wire string) (Query, error) {
	if len(wire) < 4 {
		return nil, short()
	}
	r := reader{text: wire[4:], left: big32(wire)}
	if int64(r.left) > maxValue/12 {
		return nil, pgerr.New(pgerr.InternalError, "invalid size of tsquery")
	}
	if r.left == 0 {
		return nil, r.end()
	}
	q, err := r.node(0)
	if err == nil && r.left > 0 {
		err = pgerr.New(pgerr.InternalError, "malformed tsquery: extra nodes")
	}
	if err != nil {
		return nil, err
	}
	return q, r.end()
}

// maxValue is the maximum size of any value.
const maxValue = 1<<30 - 1

func short() error {
	return pgerr.New(pgerr.ProtocolViolation, "insufficient data left in message")
}

// reader takes a message apart.
type reader struct {
	text string
	left uint32 // nodes
}

func (r *reader) end() error {
	if len(r.text) > 0 {
		return pgerr.New(pgerr.InvalidBinaryRepresentation, "incorrect binary data format")
	}
	return nil
}

func (r *reader) take(n int) (string, error) {
	if len(r.text) < n {
		return "", short()
	}
	s := r.text[:n]
	r.text = r.text[n:]
	return s, nil
}

func (r *reader) word() (string, error) {
	end := strings.IndexByte(r.text, 0)
	if end < 0 {
		return "", pgerr.New(pgerr.ProtocolViolation, "invalid string in message")
	}
	s := r.text[:end]
	r.text = r.text[end+1:]
	return s, nil
}

func (r *reader) node(depth int) (*Node, error) {
	if depth > maxDepth {
		return nil, pgerr.TooDeep()
	}
	if r.left == 0 {
		return nil, pgerr.New(pgerr.InternalError, "malformed tsquery: operand not found")
	}
	r.left--
	head, err := r.take(2)
	if err != nil {
		return nil, err
	}
	switch head[0] {
	case 1:
		prefix, err := r.take(1)
		if err != nil {
			return nil, err
		}
		word, err := r.word()
		switch {
		case err != nil:
			return nil, err
		case head[1] > 15:
			return nil, pgerr.New(pgerr.InternalError, "invalid tsquery: invalid weight bitmap")
		case len(word) > MaxWord+1:
			return nil, pgerr.New(pgerr.InternalError, "invalid tsquery: operand too long")
		}
		return &Node{Word: word, Weights: head[1], Prefix: prefix[0] != 0}, nil
	case 2:
	default:
		return nil, pgerr.Newf(pgerr.InternalError, "unrecognized tsquery node type: %d", int8(head[0]))
	}
	op, distance := Op(head[1]), 0
	if op < Not || op > Phrase {
		return nil, pgerr.Newf(pgerr.InternalError, "invalid tsquery: unrecognized operator type %d", int8(op))
	}
	if op == Phrase {
		b, err := r.take(2)
		if err != nil {
			return nil, err
		}
		distance = int(int16(uint16(b[0])<<8 | uint16(b[1])))
	}
	right, err := r.node(depth + 1)
	if err != nil || op == Not {
		if err != nil {
			return nil, err
		}
		return NewNode(Not, 0, nil, right), nil
	}
	left, err := r.node(depth + 1)
	if err != nil {
		return nil, err
	}
	return NewNode(op, distance, left, right), nil
}

// Size is the number of a query's nodes.
func (n *Node) Size() int {
	if n == nil {
		return 0
	}
	return 1 + n.Left.Size() + n.Right.Size()
}

// Encode returns the stored form.
func (n *Node) Encode() []byte {
	return n.append(binary.BigEndian.AppendUint32(make([]byte, 0, 64), uint32(n.Size())))
}

// Key returns a string that equal queries share. Equality ignores weights and prefix flags.
func (n *Node) Key() string {
	var bare func(n *Node) *Node
	bare = func(n *Node) *Node {
		if n == nil {
			return nil
		}
		return &Node{Op: n.Op, Distance: n.Distance, Word: n.Word, Left: bare(n.Left), Right: bare(n.Right)}
	}
	return string(bare(n).Encode())
}

func (n *Node) append(dst []byte) []byte {
	switch {
	case n == nil:
		return dst
	case n.Op == Word:
		dst = append(dst, 1, n.Weights, 0)
		if n.Prefix {
			dst[len(dst)-1] = 1
		}
		return append(append(dst, n.Word...), 0)
	}
	dst = append(dst, 2, byte(n.Op))
	if n.Op == Phrase {
		dst = binary.BigEndian.AppendUint16(dst, uint16(n.Distance))
	}
	return n.Left.append(n.Right.append(dst))
}

// AppendText writes a query as tsqueryout does, with parentheses only where they are needed.
func (n *Node) AppendText(dst []byte) []byte { return n.infix(dst, 0, false) }

// infix prints a node whose parent has precedence above. A phrase on the right of a phrase operator needs parentheses.
func (n *Node) infix(dst []byte, above int, behind bool) []byte {
	switch {
	case n == nil:
		return dst
	case n.Op == Word:
		dst = appendWord(dst, n.Word)
		if n.Weights != 0 || n.Prefix {
			dst = append(dst, ':')
		}
		if n.Prefix {
			dst = append(dst, '*')
		}
		for w := range 4 {
			if n.Weights>>(3-w)&1 > 0 {
				dst = append(dst, 'A'+byte(w))
			}
		}
		return dst
	case n.Op == Not:
		return n.Right.infix(append(dst, '!'), priority[Not], false)
	}
	own := priority[n.Op]
	enclosed := own < above || n.Op == Phrase && behind
	if enclosed {
		dst = append(dst, "( "...)
	}
	dst = n.Left.infix(dst, own, false)
	switch {
	case n.Op == And:
		dst = append(dst, " & "...)
	case n.Op == Or:
		dst = append(dst, " | "...)
	case n.Distance == 1:
		dst = append(dst, " <-> "...)
	default:
		dst = append(appendInt(append(dst, " <"...), n.Distance), "> "...)
	}
	dst = n.Right.infix(dst, own, n.Op == Phrase)
	if enclosed {
		dst = append(dst, " )"...)
	}
	return dst
}

func appendInt(dst []byte, n int) []byte { return strconv.AppendInt(dst, int64(n), 10) }

// CompareQueries orders queries as tsquery_cmp does: by the number of nodes and their size first.
func CompareQueries(a, b Query) int {
	if c := cmp.Compare(a.Size(), b.Size()); c != 0 {
		return c
	}
	if c := cmp.Compare(a.letters(), b.letters()); c != 0 || a == nil {
		return c
	}
	return a.compare(b)
}

// letters returns the total length of the words, each with a terminator.
func (n *Node) letters() int {
	switch {
	case n == nil:
		return 0
	case n.Op == Word:
		return len(n.Word) + 1
	}
	return n.Left.letters() + n.Right.letters()
}

func (n *Node) compare(m *Node) int {
	if (n.Op == Word) != (m.Op == Word) {
		if n.Op == Word {
			return 1
		}
		return -1
	}
	if n.Op == Word {
		return compareWords(n.Word, m.Word)
	}
	if c := cmp.Compare(m.Op, n.Op); c != 0 {
		return c
	}
	if c := n.Right.compare(m.Right); c != 0 {
		return c
	}
	if n.Op != Not {
		if c := n.Left.compare(m.Left); c != 0 {
			return c
		}
	}
	return cmp.Compare(m.Distance, n.Distance)
}

// compareWords orders the words of queries by their checksums, the greatest first.
func compareWords(a, b string) int {
	if c := cmp.Compare(checksum(b), checksum(a)); c != 0 {
		return c
	}
	return strings.Compare(a, b)
}

// checksum is the one that PostgreSQL has kept for queries: CRC-32 with its table taken from the wrong end.
func checksum(s string) int32 {
	c := ^uint32(0)
	for i := range len(s) {
		c = crc32.IEEETable[byte(c>>24)^s[i]] ^ c<<8
	}
	return int32(^c)
}
