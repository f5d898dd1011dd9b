package csv

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"datapunk/ingest/format"
	"datapunk/ingest/format/formattest"
	"datapunk/internal/testsize"
	"datapunk/types"
	"datapunk/types/vector"
)

// TestForms: a table is the same however it was saved, and where nobody can tell what is meant, the error says so.
func TestForms(t *testing.T) {
	const people = "id:bigint name:text\n1|Ann\n2|Bob"
	for name, c := range map[string]struct {
		text, want string
		options    []string
	}{
		"plain":             {text: "id,name\n1,Ann\n2,Bob\n", want: people},
		"no last line end":  {text: "id,name\n1,Ann\n2,Bob", want: people},
		"carriage returns":  {text: "id,name\r\n1,Ann\r\n2,Bob\r\n", want: people},
		"returns alone":     {text: "id,name\r1,Ann\r2,Bob\r", want: people},
		"semicolons":        {text: "id;name\n1;Ann\n2;Bob\n", want: people},
		"tabs":              {text: "id\tname\n1\tAnn\n2\tBob\n", want: people},
		"bars":              {text: "id|name\n1|Ann\n2|Bob\n", want: people},
		"named separator":   {text: "sep=;\r\nid;name\r\n1;Ann\r\n2;Bob\r\n", want: people},
		"mark":              {text: "\xef\xbb\xbfid,name\n1,Ann\n2,Bob\n", want: people},
		"UTF-16":            {text: "\xff\xfe" + wide("id,name\n1,Ann\n2,Bob\n"), want: people},
		"UTF-16, no mark":   {text: wide("id,name\n1,Ann\n2,Bob\n"), options: []string{"encoding", "utf-16le"}, want: people},
		"UTF-16, no option": {text: wide("id\n1\n"), want: `ERROR: file "t": it has a zero byte at its start; UTF-16 without a byte order mark needs the option encoding`},
		"long Shift JIS":    {text: "a\nx" + strings.Repeat("\x93\xfa", 5000), options: []string{"encoding", "sjis", "header", "true"}, want: "a:text\nx" + strings.Repeat("日", 5000)},
		"all quoted":        {text: "\"id\",\"name\"\n\"1\",\"Ann\"\n\"2\",\"Bob\"\n", want: people},
		"empty lines":       {text: "id,name\n\n1,Ann\n  \n2,Bob\n\n\n", want: people},
		"title":             {text: "People of 2024\n\nid,name\n1,Ann\n2,Bob\n", want: people},
		"last separators":   {text: "id,name,\n1,Ann,\n2,Bob,\n", want: people},
		"compressed":        {text: packed("id,name\n1,Ann\n2,Bob\n"), want: people},
		"no header":         {text: "1,Ann\n2,Bob\n", want: "column0:bigint column1:text\n1|Ann\n2|Bob"},
		"header not wanted": {text: "a,b\nc,d\n", options: []string{"header", "false"}, want: "column0:text column1:text\na|b\nc|d"},
		"skipped":           {text: "x\n1,2\nid,name\n1,Ann\n2,Bob\n", options: []string{"skip", "2"}, want: people},
		"Latin-1":           {text: "a,b\n1,J\xf6rg\n", options: []string{"encoding", "latin1"}, want: "a:bigint b:text\n1|Jörg"},
		"Latin-1, not said": {text: "a,b\n1,J\xf6rg\n", want: "a:bigint b:text\nERROR: line 2 of file \"t\": the text is not UTF-8: 0xf6"},
		"quoted line ends":  {text: "a,b\n1,\"x\ny\"\n2,\"say \"\"hi\"\", all\"\n", want: "a:bigint b:text\n1|x\ny\n2|say \"hi\", all"},
		"quote in a text":   {text: "a,b\n1,5\" pipe\n2,6\"\n", want: "a:bigint b:text\n1|5\" pipe\n2|6\""},
		"nulls":             {text: "a,b\n1,\n,\"\"\n", want: "a:bigint b:text\n1|NULL\nNULL|"},
		"other nulls":       {text: "a,b\n1,NA\nNA,\n", options: []string{"nullstr", "NA"}, want: "a:bigint b:text\n1|NULL\nNULL|"},
		"several nulls":     {text: "a,b\n1,NA\n-,x\n", options: []string{"nullstr", `["NA","-"]`}, want: "a:bigint b:text\n1|NULL\nNULL|x"},
		"decimal commas":    {text: "a;b\n1,5;2\n-0,25;3\n", options: []string{"decimal_separator", ","}, want: "a:numeric b:bigint\n1.5|2\n-0.25|3"},
		"commas, not said":  {text: "a;b\n1,5;2\n", want: "a:numeric b:bigint\n1.5|2"},
		"types": {text: "i,n,big,f,d,ts,tz,t,b,zip,mixed\n-1,1.50,12345678901234567890,1e-3,2024-02-29,2024-02-29T12:30:00,2024-02-29 12:30+02,07:30:00,True,01234,1\n0,2,1,2,2023-01-01,2023-01-01,2023-01-01T00:00:00Z,23:59,false,1,x\n",
			want: "i:bigint n:numeric big:numeric f:double precision d:date ts:timestamp without time zone tz:timestamp with time zone t:time without time zone b:boolean zip:text mixed:text\n" +
				"-1|1.50|12345678901234567890|0.001|2024-02-29|2024-02-29 12:30:00|2024-02-29 10:30:00+00|07:30:00|t|01234|1\n0|2|1|2|2023-01-01|2023-01-01 00:00:00|2023-01-01 00:00:00+00|23:59:00|f|1|x"},
		"no real date":     {text: "d\n2023-02-29\n", want: "d:text\n2023-02-29"},
		"same names":       {text: "a,a,\n1,2,3\n", want: "a:bigint a_1:bigint column2:bigint\n1|2|3"},
		"header alone":     {text: "a,b\n", want: "a:text b:text"},
		"too many values":  {text: "a,b\n1,2\n3,4,5\n", want: "a:bigint b:bigint\n1|2\nERROR: line 3 of file \"t\": the line has another number of values (3) than there are columns (2)"},
		"too few values":   {text: "a,b\n1,2\n\n3\n", want: "a:bigint b:bigint\n1|2\nERROR: line 4 of file \"t\": the line has another number of values (1) than there are columns (2)"},
		"padded":           {text: "a,b\n1,2\n3\n", options: []string{"null_padding", "true"}, want: "a:bigint b:bigint\n1|2\n3|NULL"},
		"a quote too many": {text: "a,b\n1,2\n3,\"4\n5,6\n", want: "a:bigint b:bigint\nERROR: line 3 of file \"t\": a value from here on has no end"},
		"empty":            {text: "", want: "ERROR: file \"t\": it is empty, which tells no columns"},
		"broken gzip":      {text: packed("id,name\n1,Ann\n")[:25], want: "ERROR: file \"t\": it ends too early"},
		"later value":      {text: "a\n1\nx\n", options: []string{"sample_size", "1"}, want: "a:bigint\n1\nERROR: line 3 of file \"t\": column \"a\" has \"x\", which is no bigint as the values before it"},
	} {
		if got := formattest.Text(Format{}, []byte(c.text), formattest.Request(c.options...)); got != c.want {
			t.Errorf("%s:\ngot  %s\nwant %s", name, strings.ReplaceAll(got, "\n", "\n     "), strings.ReplaceAll(c.want, "\n", "\n     "))
		}
	}
}

func wide(text string) string {
	var out []byte
	for _, c := range []byte(text) {
		out = append(out, c, 0)
	}
	return string(out)
}

func packed(text string) string {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	w.Write([]byte(text))
	w.Close()
	return out.String()
}

// TestWantedColumns: those that a query names are found by name, with the types that it says.
func TestWantedColumns(t *testing.T) {
	r := formattest.Request()
	r.Columns = []format.Column{{Name: "B", Type: types.Text, Mod: -1}, {Name: "a", Type: types.Int4, Mod: -1}}
	if got, want := formattest.Text(Format{}, []byte("a,b\n1,02\n"), r), "B:text a:integer\n02|1"; got != want {
		t.Errorf("got %s", got)
	}
	if got, want := formattest.Text(Format{}, []byte("1,2\n"), r), "B:text a:integer\n1|2"; got != want {
		t.Errorf("got %s", got)
	}
	if got := formattest.Text(Format{}, []byte("x,y\n1,2\n"), r); !strings.Contains(got, `there is no column "B"`) {
		t.Errorf("got %s", got)
	}
}

// TestRandom writes random tables in random ways, and reads them in blocks of random sizes.
func TestRandom(t *testing.T) {
	for seed := range uint64(2000) {
		r := rand.New(rand.NewPCG(seed, 0))
		columns := 2 + r.IntN(4)
		delim, end := string(",;\t|"[r.IntN(4)]), []string{"\n", "\r\n"}[r.IntN(2)]
		text, want := &strings.Builder{}, &strings.Builder{}
		for c := range columns {
			text.WriteString([]string{"", delim}[min(c, 1)] + fmt.Sprint("c", c))
			want.WriteString([]string{"", " "}[min(c, 1)] + fmt.Sprint("c", c) + ":text")
		}
		for range r.IntN(50) {
			text.WriteString(end)
			want.WriteByte('\n')
			for c := range columns {
				value := word(r, delim)
				if c > 0 {
					text.WriteString(delim)
					want.WriteByte('|')
				}
				want.WriteString(value)
				if value == "" || strings.ContainsAny(value, delim+"\"\r\n") || r.IntN(3) == 0 {
					value = `"` + strings.ReplaceAll(value, `"`, `""`) + `"`
				}
				text.WriteString(value)
			}
		}
		opened, err := Format{}.Open(formattest.File([]byte(text.String())), formattest.Request("delim", delim, "header", "true", "all_varchar", "true"))
		if err != nil {
			t.Fatalf("seed %d: %v\n%s", seed, err, text)
		}
		opened.(*table).lines.BlockSize = 1 + r.Int64N(200)
		if got := formattest.All(opened); got != want.String() {
			t.Fatalf("seed %d:\n%s\ngot  %q\nwant %q", seed, text, got, want)
		}
	}
}

// word is a text with what makes trouble in it.
func word(r *rand.Rand, delim string) string {
	var b strings.Builder
	for range r.IntN(12) {
		b.WriteString([]string{"a", "ö", "1", " ", delim, `"`, "\n", "x", "yz", "\\"}[r.IntN(10)])
	}
	return b.String()
}

// FuzzRead: whatever a file has, reading it ends, and gives the same in blocks of any size.
func FuzzRead(f *testing.F) {
	for _, text := range []string{"id,name\n1,Ann\n2,\"B\"\"ob\"\n", "a;b\r\n1;\"x\r\ny\"\r\n", "\xff\xfea\x00\n\x00", "sep=;\na;b\n1;2\n", "a\rb\r", "a,b\n1,2\n3\n", "\"a\n",
		"a,b\n1,x\\,\"y\\\nz\n2,\\\\\n", "T,\n\na, b\n1, \"x\\\"y\"\n", packed("a\tb\n\"x\" y\t2024-01-31\n")} {
		f.Add([]byte(text), uint8(3))
	}
	f.Fuzz(func(t *testing.T, text []byte, size uint8) {
		formattest.CapMemory(t)
		resize := func(opened format.Table) { opened.(*table).lines.BlockSize = int64(size) + 1 }
		formattest.CompareBlocks(t, Format{}, text, resize)
		formattest.CompareBlocks(t, Format{}, text, resize, backslashOption, "true")
	})
}

// TestConditions: records that do not meet them are left out, and what was read of them leaves no trace.
func TestConditions(t *testing.T) {
	opened, err := Format{}.Open(formattest.File([]byte("a,b,c\n1,x,5\n,,\n3,y,\n4,,7\n5,y,8\n")), formattest.Request())
	if err != nil {
		t.Fatal(err)
	}
	conditions := []format.Condition{{Column: 0, Op: ">", Value: vector.Value(types.Int8, int64(1))}, {Column: 1, Op: "=", Value: vector.Value(types.Text, "y")}}
	r, err := opened.Read(0, []int{2, 1, 0}, conditions)
	if err != nil {
		t.Fatal(err)
	}
	b := vector.NewBatch([]*types.Type{types.Int8, types.Text, types.Int8}, 10)
	n, err := r.Next(b.Cols, 10)
	if err != nil || n != 2 || !b.Cols[0].Null(0) || b.Cols[0].Null(1) || b.Cols[1].String(1) != "y" || vector.Of[int64](b.Cols[2])[0] != 3 || vector.Of[int64](b.Cols[0])[1] != 8 {
		t.Errorf("%d rows, %v", n, err)
	}
}

// TestInference covers files in which a wrong guess at the dialect or the header would lose or change rows.
func TestInference(t *testing.T) {
	const stray = "ERROR: line 2 of file \"t\": a value starts with a quote, and text follows the quote that closes it"
	for _, c := range [][]string{ // the file, the result, options
		{"a,b\r1,x\r2,y\n", "a:bigint b:text\n1|x\n2|y"},
		{"\"a\nz\",b\r1,\"x\ny\"\r", "a\nz:bigint b:text\n1|x\ny"},
		{"a,b\r\r\n1,x\r\r\n\x1a", "a:bigint b:text\n1|x"},
		{"a,b\rw,x\r\ny,z\r", "a:text b:text\nw|x\nERROR: line 3 of file \"t\": some lines end with a carriage return alone, and others with a newline"},
		{"id,tags\n1,a;b;c\n2,d;e;f\n3,g;h;i\n", "id:bigint tags:text\n1|a;b;c\n2|d;e;f\n3|g;h;i"},
		{"1,a;b;c\n2,d;e;f\n", "column0:bigint column1:text\n1|a;b;c\n2|d;e;f"},
		{"1,5;2,5\n3,5;4,5\n", "column0:numeric column1:numeric\n1.5|2.5\n3.5|4.5"},
		{"tags\na;b\nc;d\n", "tags:text\na;b\nc;d"},
		{"Name\nLee, Ann\nKim, Bo\n", "Name:text\nERROR: line 2 of file \"t\": the line has another number of values (2) than there are columns (1)"},
		{"n,,\n1,2,3\n", "n:bigint column1:bigint column2:bigint\n1|2|3", "header", "true"},
		{"n,,\na,b,c\nd,e,f\n", "n:text column1:text column2:text\na|b|c\nd|e|f", "header", "true"},
		{"a,b,\nw,x,\ny,z,\n", "a:text b:text\nw|x\ny|z"},
		{",a\n0,x\n1,y\n", "column0:bigint a:text\n0|x\n1|y"},
		{"a,a\nw,x\n", "a:text a_1:text\nw|x"},
		{"Ann,\nBo,5\n", "column0:text column1:bigint\nAnn|NULL\nBo|5"},
		{"1,,\n2,a,b\n", "column0:bigint column1:text column2:text\n1|NULL|NULL\n2|a|b"},
		{"Sales,\na,b\nx,1\n", "a:text b:bigint\nx|1"},
		{"Staff\na;b\nx;y\n", "a:text b:text\nx|y"},
		{"Sales by year\nplace,2023\nx,1\n", "place:text 2023:bigint\nx|1", "header", "true"},
		{"a\n\n1\n\n2\n", "a:bigint\nNULL\n1\nNULL\n2"},
		{"a, b, c\n1, \"x,\ny\", z\n2, , w\n", "a:bigint b:text c:text\n1|x,\ny|z\n2|NULL|w"},
		{"a, b, c\n1,\"x\", y\n", "a:bigint b:text c:text\n1|x|y"},
		{"a,b\n1, x\n", "a:bigint b:text\n1| x"},
		{"a\tb\tc\n1\t\"x\" y\t\"v\" w\n", "a:bigint b:text c:text\n1|\"x\" y|\"v\" w"},
		{"a\tb\n1\t\"x\n2\t7\" y\n", "a:bigint b:text\n" + stray},
		{"a,b\n1,\"x \\\"y\\\", C:\\d\"\n", "a:bigint b:text\n1|x \"y\", C:\\d"},
		{"a,b\n1,\"x \\\"y\\\" z\"\n", "a:bigint b:text\n" + stray, "escape", `"`},
		{"a,b\n1,\"C:\\\"\n2,\"D:\\\"\n", "a:bigint b:text\n1|C:\\\n2|D:\\"},
		{"a,b\\,c\n1,x\\,\"y\\\nz\n2,\\\\\n3,\\,\n", "a:bigint b,c:text\n1|x,\"y\nz\n2|\\\n3|,"},
		{"a,b\nC:\\,1\nD:\\,2\n", "a:text b:bigint\nC:\\|1\nD:\\|2"},
		{"a,b\n1,\\N\n2,\\\\N\n", "a:bigint b:text\n1|NULL\n2|\\N", backslashOption, "true", "null", `\N`},
		{"gr\xf6\xdfe,b\n1,2\n", "ERROR: line 1 of file \"t\": the text is not UTF-8: 0xf6"},
		{"PK\x03\x04abc", "ERROR: file \"t\": zip: not a valid zip file"},
		{strings.Repeat(",", format.MaxColumns), "ERROR: file \"t\": it has more than 100000 columns"},
	} {
		if got := formattest.Text(Format{}, []byte(c[0]), formattest.Request(c[2:]...)); got != c[1] {
			t.Errorf("%.80q:\ngot  %.200q\nwant %q", c[0], got, c[1])
		}
	}
}

func TestPointWithDecimalComma(t *testing.T) {
	r := formattest.Request("decimal_separator", ",")
	r.Columns = []format.Column{{Name: "b", Type: types.Float8, Mod: -1}}
	if got := formattest.Text(Format{}, []byte("a;b\nx;2,5\ny;1.250\n"), r); !strings.HasSuffix(strings.TrimSpace(got), "\n2.5\n1250") {
		t.Error(got)
	}
}

// TestBeyondSample checks that the size of the default sample limits neither a record nor sample_size.
func TestBeyondSample(t *testing.T) {
	testsize.Slow(t)
	text := "a,b\n1," + strings.Repeat("x", 5<<20) + "\n2," + strings.Repeat("y", 5<<20) + "\n2.5,z\n"
	for _, content := range []string{text, packed(text)} {
		for size, want := range map[string]*types.Type{"2": types.Int8, "3": types.NumericType, "-1": types.NumericType} {
			opened, err := Format{}.Open(formattest.File([]byte(content)), formattest.Request("sample_size", size))
			if err != nil || opened.Columns()[0].Type != want {
				t.Errorf("sample_size %s: %v, or not %s", size, err, want.Name)
			}
		}
	}
}

func TestCommentsAndSingleRows(t *testing.T) {
	for content, want := range map[string]string{
		"# it's 5\",\"x\na,b\n1,\"x\n#y\"\n#,\"\n2,#\n": "a:bigint b:text\n1|x\n#y\n2|#",
		"17.03.2021": "column0:date\n2021-03-17",
	} {
		if got := formattest.Text(Format{}, []byte(content), formattest.Request("comment", "#")); got != want {
			t.Errorf("%q: got %q, want %q", content, got, want)
		}
	}
}

func TestSampleSkipsRestOfTooWideLine(t *testing.T) {
	d := dialect{delim: ',', quote: '"', escape: '"', end: '\n'}
	for _, rest := range []string{"x", `x,"never closed`} {
		text := strings.Repeat("x,", format.MaxColumns) + rest + "\na,b\n"
		got := d.head(append(make([]byte, 0, 2*len(text)), text...), 3)
		if len(got) != 2 || len(got[0].values) != format.MaxColumns+1 || text[got[1].at:got[1].end] != "a,b\n" {
			t.Errorf("%s: got %d records, want the wide one and a,b", rest, len(got))
		}
	}
}

func TestAmbiguousFiles(t *testing.T) {
	const header, totals, comment = "the header or a row", "looks like totals", "looks like a comment"
	for _, c := range [][]string{ // the file, a part of the result, options
		{"ann@example.com\nbob@example.com\n", header},
		{"Ann,https://a.example\nBob,https://b.example\n", header},
		{"Ann\nBob\nCy\n", header},
		{"ann,admin\nbob,admin\n", header},
		{"city,2023,2024\nUlm,1,2\n", header},
		{"Ann\nBob\n", "column0:text\nAnn\nBob", "header", "false"},
		{"E-Mail\nann@example.com\n", "E-Mail:text\nann@example.com"},
		{"Empfänger\nann@example.com\n", "Empfänger:text\nann@example.com"},
		{"First Name,Team\nAnn,Blue\n", "Team:text\nAnn|Blue"},
		{"fruit\nApple\nPear\n", "fruit:text\nApple\nPear"},
		{"i,n\n1,2\nTotal,2\n", totals},
		{"i,n\n" + strings.Repeat("1,2\n", 3) + "\"Grand total:\",6\n1,2\n", totals, "sample_size", "1"},
		{"i,n\n1,2\nTotal,2\n", "i:bigint n:bigint\n1|2", "totals", "skip"},
		{"i,n\n1,2\nTotal,2\n", "1|2\nTotal|2", "totals", "keep"},
		{"brand,price\nShell,1.80\nTotal,1.75\nEsso,1.70\n", "Shell|1.80\nTotal|1.75\nEsso|1.70"},
		{"op,ms\nsum,0\navg,14\n", "sum|0\navg|14"},
		{"brand,n\nShell,5\nTotal,2\nEsso,1\nTotal,8\n", "Shell|5\nTotal|2\nEsso|1", "totals", "skip"},
		{"item,n\na,1\nb,2\nSum,3\nc,4\nd,5\nSum,9\nTotal,12\ne,1\n", "a|1\nb|2\nc|4\nd|5\ne|1", "totals", "skip"},
		{"item;n\na;1.000,50\nb;2,25\nSumme;1.002,75\nc;1\n", totals},
		{"item,n\n" + strings.Repeat("a,1"+strings.Repeat("\n", 4000), 300) + "Total,300\nb,1\n", totals}, // in another block
		{"item,n\na,1\nTotal,7\n,\n", "a|1\nTotal|7\nNULL|NULL"},
		{"brand,year,price\nShell,2024,1.80\nTotal,2024,1.75\n", "Total|2024|1.75"},
		{"brand,price\nShell,1.80\nEsso,1.70\nTotal,1.75\n", "Esso|1.70\nTotal|1.75"},
		{"item,q1\na,1\nb,2\nTotal,3\n", totals},
		{"item,share\na,33.3\nb,33.3\nc,33.3\nTotal,100\n", totals},
		{"item,city,n\na,Ulm,1\nb,Rom,2\nTotal,,7\n,,\n", totals},
		{"day,n\n2024-01-01,1\n2024-01-02,2\nTotal,7\n", totals},
		{"s,n\na,1\nb,2\n# c,3\nd,4\n", comment, "sample_size", "1"},
		{"s,n\na,1\n# c\nd,4\n", comment, "null_padding", "true"},
		{"s,n\na,1\n# c,3\n", "a|1", "comment", "#"},
		{"s,n\na,1\n# c,3\n", "a|1\n# c|3", "comment", ""},
		{"# of,n\n#1,1\n\"# c\",3\n", "#1|1\n# c|3"},
		{"i,n\nTotal,Paris\nSummer,2\n", "Total|Paris\nSummer|2"},
		{"n\tday\n1.250\t31.01.2024\n750\t15.02.2024\n", "may be 1.250 or 1250"},
		{"n\tday\n1.250\t31.01.2024\n7.5\t15.02.2024\n", "1.250|2024-01-31\n7.5|2024-02-15"},
		{"n\tday\n1.250\t2024-01-31\n", "1.250|2024-01-31"},
	} {
		if got := formattest.Text(Format{}, []byte(c[0]), formattest.Request(c[2:]...)); !strings.HasSuffix(got, c[1]) {
			t.Errorf("%q:\ngot  %q\nwant %q", c[0], got, c[1])
		}
	}
}
