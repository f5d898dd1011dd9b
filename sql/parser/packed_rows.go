package parser

import (
	"iter"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// The nodes of a literal take 200 bytes. So beyond maxUnpacked literals in a text, consecutive rows of VALUES that have only
// constants and DEFAULT stay text, which is parsed again when they are read. In SelectStmt.ValuesLists they are one DefElem,
// with that text as its name. The first rows of a list are never packed.
const maxUnpacked = 20_000

// Rows yields the items of each row in SelectStmt.ValuesLists. They are valid only until the next row is yielded.
func Rows(lists []*pg.Node) iter.Seq[[]*pg.Node] {
	return func(yield func([]*pg.Node) bool) {
		for _, n := range lists {
			packed := n.GetDefElem()
			if packed == nil {
				if !yield(n.GetList().GetItems()) {
					return
				}
				continue
			}
			for items := range literalRows(packed.Defname, 0) {
				for _, item := range items {
					if c := item.GetAConst(); c != nil {
						c.Location += packed.Location
					} else {
						item.GetSetToDefault().Location += packed.Location
					}
				}
				if !yield(items) {
					return
				}
			}
		}
	}
}

// IsPacked reports whether an element of SelectStmt.ValuesLists stands for several rows of literals.
func IsPacked(n *pg.Node) bool { return n.GetDefElem() != nil }

// PackedValues counts the values in the packed rows of SelectStmt.ValuesLists.
func PackedValues(lists []*pg.Node) (values int) {
	for _, n := range lists {
		if IsPacked(n) {
			for items := range literalRows(n.GetDefElem().Defname, 0) {
				values += len(items)
			}
		}
	}
	return values
}

// packedBytes returns about how much of a very long text stays packed. It looks only at the first lists of rows.
func packedBytes(sql string) (bytes int) {
	const veryLong, mostLists = 1 << 20, 64
	for i, lists := 0, 0; i < len(sql) && len(sql) >= veryLong && lists < mostLists; i++ {
		if end := skipInert(sql, i); end > i {
			i = end - 1
		} else if sql[i] != ')' {
			continue
		} else if at := another(sql, i+1); at > 0 {
			lists++
			if _, end := pack(sql, at); end > 0 {
				bytes, i = bytes+end-at, end-1
			}
		}
	}
	return bytes
}

// pack returns the node for the rows from an offset on, and their end. It returns nil if the first cannot be packed.
func pack(sql string, from int) (packed *pg.Node, end int) {
	for items, after := range literalRows(sql, from) {
		if slices.ContainsFunc(items, func(n *pg.Node) bool { return n.GetParamRef() != nil }) {
			break
		}
		end = after
	}
	if end == 0 {
		return nil, 0
	}
	return &pg.Node{Node: &pg.Node_DefElem{DefElem: &pg.DefElem{Defname: sql[from:end], Location: int32(from)}}}, end
}

// literalRows yields the consecutive rows of literals from an offset on, each with its end. All rows share their nodes.
func literalRows(sql string, at int) iter.Seq2[[]*pg.Node, int] {
	return func(yield func([]*pg.Node, int) bool) {
		const usualWidth = 32
		var unused literals
		for width := 0; ; {
			if width > len(unused.kept) || unused.kept == nil {
				width = max(width, usualWidth)
				unused = literals{integers: make([]integerNode, width), strings: make([]stringNode, width), kept: make([]*pg.Node, width)}
			}
			l := unused
			items, end := l.row(sql, at)
			if unused.items, width = l.items, len(items); items == nil || !yield(items, end) {
				return
			}
			if at = another(sql, end); at == 0 {
				return
			}
		}
	}
}
