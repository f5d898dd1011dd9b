package syntax

import (
	"net/url"
	"strings"
	"testing"
	"unicode/utf8"

	"datapunk/feature/app/api"
)

// FuzzParse checks that any text is parsed or refused as the client's error, and that it survives as a name and as a value.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{`select=a:b->c->>-1::int.sum(),...d!e!inner(*)&d.order=f(g).desc.nullslast&d.limit=1`,
		`not.or=(a.not.in.(1,"2,\""),and(b.cs.{1,2},c.fts(x).y))`, `a=like.%;%41&columns="a",b`, "order", " a"} {
		f.Add(seed, false)
	}
	f.Fuzz(func(t *testing.T, text string, arguments bool) {
		if _, err := Parse(text, arguments); err != nil && api.ErrorOf(err, api.Identity{}).Status/100 != 4 {
			t.Fatal(err)
		}
		if text == "" || len(text) > 500 || !utf8.ValidString(text) {
			return
		}
		quoted := `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(text) + `"`
		q, err := Parse(url.Values{FilterName(text): {"eq." + text, "in.(" + quoted + ")"}}.Encode(), arguments)
		if err != nil || len(q.Where) != 2 || q.Where[0].Name != text || q.Where[0].Value != text || q.Where[1].List[0] != text {
			t.Fatalf("%q gives %+v, %v", text, q, err)
		}
	})
}
