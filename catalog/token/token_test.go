package token

import (
	"maps"
	"slices"
	"testing"

	"datapunk/types"
)

// Data directories hold these spellings.
func TestSpellings(t *testing.T) {
	for _, c := range [][2]string{
		{Call.Text(1299), `"@f1299"`},
		{ColumnText(3), `"@c3"`},
		{ColumnName(-6), `@c-6`},
		{AttributeText(16384, 2), `"@a16384_2"`},
		{RelationConstant(16385), `CAST('16385' AS "@t2205")`},
		{Unnamed("t"), "@n=t"},
		{JoinAlias("j"), "@j=j"},
		{UsingAlias(2, nil, ""), "@u2="},
		{UsingAlias(2, []types.OID{98, 16400}, "x"), "@u2:98:16400=x"},
		{ColumnAlias(3, "x", false), "@c3=x"},
		{ColumnAlias(3, "x", true), "@a3=x"},
		{Place{1, 2}.Alias("x"), "@k1.2=x"},
	} {
		if c[0] != c[1] {
			t.Errorf("got %s, want %s", c[0], c[1])
		}
	}
}

func TestRead(t *testing.T) {
	if n, ok := Type.Read("@t23"); !ok || n != 23 {
		t.Errorf("@t23 is %d, %v", n, ok)
	}
	for _, name := range []string{"", "@t", "@f23", "t23", "@t2x", "@t99999999999"} {
		if _, ok := Type.Read(name); ok {
			t.Errorf("%q is read as a type", name)
		}
	}
	if n, name, byQuery, ok := ReadColumnAlias("@a3=x=y"); n != 3 || name != "x=y" || !byQuery || !ok {
		t.Errorf("@a3=x=y is %d, %q, %v, %v", n, name, byQuery, ok)
	}
	if got := ReadPlaces([]string{"@k0.2=a.b", "@k1.-1=c"}); !maps.Equal(got, map[Place]string{{0, 2}: "a.b", {1, -1}: "c"}) {
		t.Errorf("places are %v", got)
	}
	if got := ReadPlaces([]string{"plain"}); got != nil {
		t.Errorf("a plain alias has the places %v", got)
	}
}

func TestAll(t *testing.T) {
	const stored = `"@f1574"(CAST('16385' AS "@t2205"), ("@c2")."@a20000_3", CAST('x' AS "@t25")) FROM "@r7" "@n=t"("@c1=a", "@a2=b") "@`
	want := []Found{{Kind: Call, Number: 1574}, {Kind: Type, Number: 2205, Constant: 16385}, {Kind: Column, Number: 2},
		{Kind: Attribute, Number: 20000, Sub: 3}, {Kind: Type, Number: 25}, {Kind: Relation, Number: 7}}
	if got := slices.Collect(All(stored)); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got := Relations(stored); len(got) != 1 || got[0] != 16385 {
		t.Errorf("the relations are %v", got)
	}
}

func TestRenumber(t *testing.T) {
	got := Renumber(`"@c1" + "@c2" + "@t1"`, func(n int16) int16 { return 3 - n })
	if want := `"@c2" + "@c1" + "@t1"`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
