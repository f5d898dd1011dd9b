package document

import (
	"fmt"
	"strings"
	"testing"

	"datapunk/ingest/format/formattest"
)

const sample = `%PDF-1.5
1 0 obj <</Type/ObjStm/First 4>> stream
2 0 <</Pages 3 0 R>>
endstream endobj
3 0 obj <</Kids [4 0 R] /Resources <</Font <</A <</Encoding <</Differences [1 /fi /udieresis]>>>> /B 6 0 R>>>>>> endobj
4 0 obj <</Contents 5 0 R>> endobj
5 0 obj <<>> stream
BT /A 10 Tf [(\001n) 20 (e) -300 (\(\2\))] TJ 0 -12 Td /B 10 Tf <00010002> Tj ET
endstream endobj
6 0 obj <</DescendantFonts [<<>>] /ToUnicode 7 0 R>> endobj
7 0 obj <<>> stream
1 beginbfrange <0001> <0002> <03B1> endbfrange
endstream endobj
trailer <</Root 2 0 R>>
%%EOF`

func TestText(t *testing.T) {
	for content, want := range map[string]string{
		sample:       "fine (ü)\nαβ",
		sample[:200]: "truncated",
		strings.Replace(sample, "[4 0 R]", "[3 0 R]", 1):                                   "page tree",
		strings.Replace(sample, "/Root", "/Encrypt 9 0 R /Root", 1):                        "encrypted",
		"<title>T</title><script>a<b</script><p>a<b>b</b>\n &amp;<!-- x --><tr><td>1<td>2": "T\nab &\n1 2",
		"<meta charset=koi8-r>\xc4\xc1":                                                    "да",
		"plain\n\n text":                                                                   "plain\n\n text",
		"<p>" + strings.Repeat(" ", 1024) + "é":                                            "é",
		"\xff\xfe<\x00p\x00>\x00\xe9\x00":                                                  "é",
		"GIF89a":                                                                           "image/gif",
	} {
		got, err := Text([]byte(content), "", formattest.Request().Interrupt)
		if string(got) != want && !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
}

func FuzzText(f *testing.F) {
	f.Add([]byte(sample))
	f.Add([]byte("<html><pre>a\nb</pre>"))
	f.Fuzz(func(t *testing.T, content []byte) {
		formattest.CapMemory(t)
		Text(content, "", formattest.InterruptAfter(200))
	})
}
