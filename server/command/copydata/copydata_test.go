package copydata

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"datapunk/executor/copyio"
	"datapunk/executor/utility"
	"datapunk/internal/testsize"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/charset"
	"datapunk/types/datetime"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// TestThereAndBack writes texts to a file in each format, and reads them again.
func TestThereAndBack(t *testing.T) {
	testsize.Slow(t)
	const null = "(null)"
	want := []string{"plain", "", null, "a,b\t\"c\"\\\r\n", `\N`, `\.`, "größer", strings.Repeat("long\n", 30000)}
	rows := vector.NewBatch([]*types.Type{types.Text}, len(want))
	for rows.N = 0; rows.N < len(want); rows.N++ {
		if rows.Cols[0].SetString(rows.N, want[rows.N]); want[rows.N] == null {
			rows.Cols[0].SetNull(rows.N)
		}
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for name, layout := range map[string]utility.CopyFormat{
		"text":   {Delimiter: '\t', Null: `\N`},
		"csv":    {CSV: true, Header: true, Delimiter: ',', Quote: '"', Escape: '"'},
		"binary": {Binary: true},
	} {
		path := filepath.Join(t.TempDir(), name)
		out, err := copyio.Create(path)
		must(err)
		w, err := NewWriter(out, &layout, &format.Context{}, []string{"a"})
		must(err)
		must(w.Write(rows))
		must(w.Finish())
		out.Close()

		in, err := copyio.Open(path)
		must(err)
		r := copyio.NewRows(in, copyio.Target{Table: "t", Columns: []logical.Col{{Name: "a", Type: types.Text, Mod: -1}}}, layout, &format.Context{}, charset.UTF8, func() datetime.Timestamp { return 0 })
		var got []string
		for {
			b, err := r.Next(3)
			if must(err); b == nil {
				break
			}
			for i := range b.N {
				text := null
				if !b.Cols[0].Null(i) {
					text = string(b.Cols[0].Bytes(i))
				}
				got = append(got, text)
			}
		}
		r.Close()
		in.Close()
		if !slices.Equal(got, want) || r.Total() != len(want) {
			t.Errorf("%s: %d rows came back: %.20q", name, r.Total(), got)
		}
	}
}
