// Package hstore is the extension hstore: sets of texts under keys.
package hstore

import (
	"cmp"
	"embed"
	"encoding/binary"
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
)

//go:embed *.control *.sql
var files embed.FS

func init() {
	t := function.Table{}
	ext.InOut(t, "hstore_")
	ext.InOut(t, "ghstore_")
	ext.Compare(t, "hstore_")
	t["hstore_hash"] = function.Map1(func(v string) int32 { return int32(loop.HashBytes([]byte(v), 0)) })
	t["hstore_hash_extended"] = function.Map2(func(v string, seed int64) int64 { return int64(loop.HashBytes([]byte(v), uint64(seed))) })
	t["hstore_version_diag"] = function.Map1(func(string) int32 { return 2 })
	t["hstore_subscript_handler"] = ext.Uncallable
	operators(t)
	lists(t)
	documents(t)
	records(t)
	indexes(t)
	ext.Register(ext.Extension{Name: "hstore", Files: files, Functions: t, Types: map[string]*types.Form{
		"hstore":  {Read: read, Write: write, Receive: receive, Send: send, Recode: recode, Key: key, Fetch: fetch, Store: store},
		"ghstore": {Read: notImplemented, Write: func(dst []byte, _ string) []byte { return append(dst, "unknown"...) }},
	}})
}

// pair is a key and its text.
type pair struct {
	key, text string
	null      bool
}

// set is pairs in the order of their keys: shorter ones first, others by their bytes. No two have the same.
type set []pair

func compareKeys(a, b string) int {
	return cmp.Or(cmp.Compare(len(a), len(b)), strings.Compare(a, b))
}

// setOf makes a set of any pairs; of those with the same key the first counts.
func setOf(pairs []pair) set {
	slices.SortStableFunc(pairs, func(a, b pair) int { return compareKeys(a.key, b.key) })
	return slices.CompactFunc(pairs, func(a, b pair) bool { return a.key == b.key })
}

// find is the place of a key, or where it would be.
func (s set) find(key string) (int, bool) {
	return slices.BinarySearchFunc(s, key, func(p pair, key string) int { return compareKeys(p.key, key) })
}

// A value is stored in the form that PostgreSQL has, by which it is hashed too: the number of pairs with the highest bit set; for each
// key and each text where it ends, the first with the highest bit set and those that are null with the one below; then keys and
// texts. Numbers have 32 bits, the lowest first.
const (
	head  = 1 << 31
	first = 1 << 31
	isNil = 1 << 30
	ends  = isNil - 1
)

func (s set) encode() string {
	out := binary.LittleEndian.AppendUint32(make([]byte, 0, 4+16*len(s)), head|uint32(len(s)))
	at := uint32(0)
	for i, p := range s {
		at += uint32(len(p.key))
		flag := uint32(0)
		if i == 0 {
			flag = first
		}
		out = binary.LittleEndian.AppendUint32(out, at|flag)
		flag = 0
		if p.null {
			flag = isNil
		}
		at += uint32(len(p.text))
		out = binary.LittleEndian.AppendUint32(out, at|flag)
	}
	for _, p := range s {
		out = append(append(out, p.key...), p.text...)
	}
	return string(out)
}

// number reads one of the numbers at the head of a value.
func number(v string, i int) uint32 {
	return uint32(v[4*i]) | uint32(v[4*i+1])<<8 | uint32(v[4*i+2])<<16 | uint32(v[4*i+3])<<24
}

func decode(v string) set {
	n := int(number(v, 0) &^ head)
	texts := v[4+8*n:]
	s := make(set, n)
	at := uint32(0)
	next := func(i int) (text string, null bool) {
		end := number(v, i)
		text = texts[at : end&ends]
		at = end & ends
		return text, end&isNil != 0
	}
	for i := range s {
		s[i].key, _ = next(1 + 2*i)
		s[i].text, s[i].null = next(2 + 2*i)
	}
	return s
}

// key is what sets are compared by: first all their texts as one, then how many and how long they are.
func key(v string) string {
	n := int(number(v, 0) &^ head)
	if n == 0 {
		return ""
	}
	out := append([]byte(v[4+8*n:]), 0)
	out = binary.BigEndian.AppendUint32(out, uint32(n))
	for i := range 2 * n {
		end, null := number(v, i+1), byte(0)
		if i%2 == 1 && end&isNil != 0 {
			null = 1
		}
		out = append(binary.BigEndian.AppendUint32(out, end&ends), null)
	}
	return string(out)
}

func fetch(value, key string) *string {
	s := decode(value)
	if i, found := s.find(key); found && !s[i].null {
		return &s[i].text
	}
	return nil
}

func store(value *string, key string, to *string) string {
	var s set
	if value != nil {
		s = decode(*value)
	}
	p := pair{key: key, null: to == nil}
	if to != nil {
		p.text = *to
	}
	i, found := s.find(key)
	if found {
		s[i] = p
	} else {
		s = slices.Insert(s, i, p)
	}
	return s.encode()
}
