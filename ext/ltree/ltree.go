// Package ltree is the extension ltree: places in trees, by the labels from the root down, and patterns that find them.
package ltree

import (
	"cmp"
	"embed"
	"math"
	"strings"
	"unicode/utf8"

	"datapunk/ext"
	"datapunk/internal/ctype"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

//go:embed *.control *.sql
var files embed.FS

func init() {
	t := function.Table{}
	for _, prefix := range []string{"ltree_", "lquery_", "ltxtq_", "ltree_gist_"} {
		ext.InOut(t, prefix)
	}
	ext.Compare(t, "ltree_")
	t["ltree_cmp"] = function.Map2(compare)
	t["hash_ltree"] = function.Map1(func(path string) int32 { return int32(hash(path, 0)) })
	t["hash_ltree_extended"] = function.Map2(hash)
	paths(t)
	operators(t)
	indexes(t)
	ext.Register(ext.Extension{Name: "ltree", Files: files, Functions: t, Types: map[string]*types.Form{
		"ltree":     form("ltree", read, write, func(v string) string { return v }),
		"lquery":    form("lquery", readQuery, writeText, nil),
		"ltxtquery": form("ltxtquery", readCondition, writeText, nil),
		"ltree_gist": { // which only indexes have
			Read: func(string) (string, error) {
				return "", pgerr.New(pgerr.FeatureNotSupported, "ltree_gist_in() not implemented")
			},
			Write: func(dst []byte, _ string) []byte { return dst },
		},
	}})
}

// form is that of a type whose binary form is its text behind the number of a version.
func form(name string, read func(string) (string, error), write func([]byte, string) []byte, key func(string) string) *types.Form {
	const version = 1
	return &types.Form{Read: read, Write: write, Key: key, Recode: types.RecodeAll,
		Receive: func(wire string) (string, error) {
			switch {
			case wire == "":
				return "", pgerr.New(pgerr.ProtocolViolation, "insufficient data left in message")
			case wire[0] != version:
				return "", pgerr.Newf(pgerr.InternalError, "unsupported %s version number %d", name, wire[0])
			}
			if err := format.CheckText(wire[1:]); err != nil {
				return "", err
			}
			return read(wire[1:])
		},
		Send: func(dst []byte, v string) []byte { return write(append(dst, version), v) }}
}

const (
	mostLabels  = math.MaxUint16
	longestName = 1000 // characters; PostgreSQL 15 allows 255
)

// A tree is stored as its labels with zero bytes between them, by which trees are in order. The root is the empty text.
const between = "\x00"

func labels(tree string) []string {
	if tree == "" {
		return nil
	}
	return strings.Split(tree, between)
}

func levels(tree string) int {
	if tree == "" {
		return 0
	}
	return strings.Count(tree, between) + 1
}

// within tells whether a tree is another or lies below it.
func within(tree, top string) bool {
	return strings.HasPrefix(tree, top) && (top == "" || len(tree) == len(top) || tree[len(top)] == 0)
}

// under puts the labels of one tree below another.
func under(top, tree string) (string, error) {
	if n := levels(top) + levels(tree); n > mostLabels {
		return "", pgerr.Newf(pgerr.ProgramLimitExceeded, "number of ltree levels (%d) exceeds the maximum allowed (%d)", n, mostLabels)
	}
	if top == "" || tree == "" {
		return top + tree, nil
	}
	return top + between + tree, nil
}

// isLabel accepts the hyphen at every level, as PostgreSQL does since 16.
func isLabel(r rune) bool { return r == '_' || r == '-' || ctype.IsDigit(r) || ctype.IsLetter(r) }

func wrongAt(kind string, character int) *pgerr.Error {
	return pgerr.Newf(pgerr.SyntaxError, "%s syntax error at character %d", kind, character)
}

// fits checks a label's length, of which the character behind it is the at-th.
func fits(label string, at int) error {
	if len(label) <= longestName {
		return nil
	}
	if n := utf8.RuneCountInString(label); n > longestName {
		return pgerr.New(pgerr.NameTooLong, "label string is too long").
			WithDetail("Label length is %d, must be at most %d, at character %d.", n, longestName, at)
	}
	return nil
}

func read(text string) (string, error) {
	if n := strings.Count(text, ".") + 1; n > mostLabels {
		return "", pgerr.Newf(pgerr.ProgramLimitExceeded, "number of ltree labels (%d) exceeds the maximum allowed (%d)", n, mostLabels)
	}
	start, at := 0, 0
	for i, r := range text {
		at++
		switch {
		case isLabel(r):
		case r != '.' || i == start:
			return "", wrongAt("ltree", at)
		default:
			if err := fits(text[start:i], at); err != nil {
				return "", err
			}
			start = i + 1
		}
	}
	if start == len(text) && text != "" {
		return "", pgerr.New(pgerr.SyntaxError, "ltree syntax error").WithDetail("Unexpected end of input.")
	}
	return strings.ReplaceAll(text, ".", between), fits(text[start:], at+1)
}

func write(dst []byte, tree string) []byte {
	for i := range len(tree) {
		c := cmp.Or(tree[i], '.')
		dst = append(dst, c)
	}
	return dst
}

// compare gives the difference of the first bytes that are not the same, or of the labels' lengths, or of how many there are.
func compare(a, b string) int32 {
	x, y := labels(a), labels(b)
	for i := range min(len(x), len(y)) {
		for k := range min(len(x[i]), len(y[i])) {
			if n := int32(x[i][k]) - int32(y[i][k]); n != 0 {
				return n
			}
		}
		if n := len(x[i]) - len(y[i]); n != 0 {
			return int32(n)
		}
	}
	return int32(len(x) - len(y))
}

// part is the labels from one on up to before another.
func part(tree string, from, to int32) (string, error) {
	list := labels(tree)
	if from < 0 || to < from || int(from) >= len(list) {
		return "", pgerr.New(pgerr.InvalidParameterValue, "invalid positions")
	}
	return strings.Join(list[from:min(int(to), len(list))], between), nil
}

// paths are the functions that take trees apart and put them together.
func paths(t function.Table) {
	t["nlevel"] = function.Map1(func(tree string) int32 { return int32(levels(tree)) })
	t["ltree2text"] = function.Map1(func(tree string) []byte { return write(nil, tree) })
	t["text2ltree"] = function.Map1E(read)
	t["subltree"] = function.Map3E(part)
	t["subpath"] = function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		tree, from := args[0].String(i), loop.At[int32](args[1], i)
		n := int32(levels(tree))
		for range 2 { // those that lie before the root count from the end once more
			if from < 0 {
				from += n
			}
		}
		to := int32(mostLabels)
		if len(args) == 3 {
			length := loop.At[int32](args[2], i)
			if to = from + length; length < 0 {
				to = n + length
			}
		}
		part, err := part(tree, from, to)
		if err == nil {
			out.SetString(i, part)
		}
		return err
	})
	t["ltree_index"] = function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		from := 0
		if len(args) == 3 {
			from = int(loop.At[int32](args[2], i))
		}
		loop.Put(out, i, int32(find(labels(args[0].String(i)), labels(args[1].String(i)), from)))
		return nil
	})
	t["ltree_addltree"] = function.Map2E(under)
	t["ltree_addtext"] = function.Map2E(func(top, text string) (string, error) {
		tree, err := read(text)
		if err != nil {
			return "", err
		}
		return under(top, tree)
	})
	t["ltree_textadd"] = function.Map2E(func(text, tree string) (string, error) {
		top, err := read(text)
		if err != nil {
			return "", err
		}
		return under(top, tree)
	})
	t["lca"] = function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		trees := sliceutil.Map(args, func(v *vector.Vector) string { return v.String(i) })
		common(trees, out, i)
		return nil
	})
	t["_lca"] = function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		trees, err := elements(args[0], i)
		if err == nil {
			common(trees, out, i)
		}
		return err
	})
	t["ltreeparentsel"] = ext.Uncallable
}

// find gives the place of labels among others, from one on or, if that is negative, so far from the end; -1 if there is none.
func find(list, wanted []string, from int) int {
	if from < 0 {
		from = max(len(list)+from, 0)
	}
	if len(wanted) == 0 {
		return -1
	}
next:
	for at := from; at <= len(list)-len(wanted); at++ {
		for k, label := range wanted {
			if list[at+k] != label {
				continue next
			}
		}
		return at
	}
	return -1
}

// common puts into out the lowest tree that others lie below: null if there are none, or one is the root.
func common(trees []string, out *vector.Vector, i int) {
	if len(trees) == 0 {
		out.SetNull(i)
		return
	}
	var above []string
	for k, tree := range trees {
		list := labels(tree)
		if list == nil {
			out.SetNull(i)
			return
		}
		if list = list[:len(list)-1]; k == 0 {
			above = list
		}
		n := 0
		for n < min(len(above), len(list)) && above[n] == list[n] {
			n++
		}
		above = above[:n]
	}
	out.SetString(i, strings.Join(above, between))
}

// hash combines the hashes of a path's labels, with PostgreSQL's results.
func hash(path string, seed int64) int64 {
	if path == "" {
		return 1 + seed
	}
	h := int64(1)
	for _, label := range labels(path) {
		h = 31*h + int64(loop.HashBytes([]byte(label), uint64(seed)))
	}
	return h
}
