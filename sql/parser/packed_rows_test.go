package parser

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"datapunk/internal/testsize"
)

// Packed rows read as those of the grammar, and only parameters and the first rows have nodes.
func TestPackedRows(t *testing.T) {
	testsize.Slow(t)
	const width, rows, withParam = 40, maxUnpacked/40 + 500, maxUnpacked/40 + 300
	var text strings.Builder
	text.WriteString("select 'ä'; insert into t values (0)")
	for i := range rows {
		last := plain[i%(len(plain)-2)]
		if i == withParam {
			last = "$1"
		}
		fmt.Fprintf(&text, ",\n (%s%s)", strings.Repeat(fmt.Sprint(i, ","), width-1), last)
	}
	text.WriteString(" returning *")
	want, err := treeOf(text.String(), "")
	if err != nil {
		t.Fatal(err)
	}
	got, err := Parse(text.String())
	if err != nil {
		t.Fatal(err)
	}
	all := want.Stmts[1].Stmt.GetInsertStmt().SelectStmt.GetSelectStmt().ValuesLists
	lists := got[1].Node.GetInsertStmt().SelectStmt.GetSelectStmt().ValuesLists
	if len(lists) != 2+maxUnpacked/width+3 {
		t.Errorf("%d rows have %d nodes", len(all), len(lists))
	}
	n := 0
	for items := range Rows(lists) {
		for i, item := range all[n].GetList().Items {
			if !proto.Equal(item, items[i]) {
				t.Fatalf("row %d: %v, want %v", n, items[i], item)
			}
		}
		n++
	}
	if n != len(all) {
		t.Errorf("%d rows, want %d", n, len(all))
	}
}
