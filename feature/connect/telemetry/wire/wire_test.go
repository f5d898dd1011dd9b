package wire

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func describe(body string) string {
	var lines []string
	for p, err := range Lines(body, time.Microsecond, time.Unix(0, 7500)) {
		if err != nil {
			lines = append(lines, fmt.Sprint("error in ", p.Line))
		} else {
			lines = append(lines, fmt.Sprint(p.Measurement, p.Tags, p.Fields, p.Time))
		}
	}
	return strings.Join(lines, "; ")
}

func TestLines(t *testing.T) {
	for body, want := range map[string]string{
		"\ufeff# note\r\n\r\n m,b=2,a=1  x=-1e3,y=2i  -5 \r\n": "m[{a 1} {b 2}] [{x double precision -1e3} {y bigint 2}] -5000",
		`a\ b\,c,k\==C:\d\ e u=1u,s="\"\\ \n,"`:                `a b,c[{k= C:\d e}] [{u numeric 1} {s text "\ \n,}] 7000`,
		"m x=?,s=\"\nn x=1\n\"\nm\nm x=t":                      "error in 1; error in 4; m[] [{x boolean t}] 7000",
		"m s=\"open\nm s=\"b\"":                                "error in 1; m[] [{s text b}] 7000",
	} {
		if got := describe(body); got != want {
			t.Errorf("%q: got %s, want %s", body, got, want)
		}
	}
	for _, line := range []string{"m x=", "m x=NaN", "m x=0x1p2", "m x=1e999", "m x=1.5i", "m x=-1u", "m x=1,5", "m,a= x=1", "m,a=1,a=2 x=1", ",a=1 x=1",
		"m x=1 1 1", "m x=1 9223372036854776", "m x=\"\xff\"", "m\x00 x=1"} {
		if got := describe(line); got != "error in 1" {
			t.Errorf("%q: got %s", line, got)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("m,a=b x=1i,s=\"\\\"\" 5\n")
	f.Add("\x0a\x0c\x0a\x06\x0a\x01a\x12\x01b\x12\x02\x10\x01")
	f.Fuzz(func(t *testing.T, text string) {
		describe(text)
		_, _ = RemoteWrite([]byte(text), func(int) error { return nil })
		quoted := `m s="` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(text) + `"`
		if got := describe(quoted); isText(text) && got != "m[] [{s text "+text+"}] 7000" {
			t.Errorf("%q is read as %s", quoted, got)
		}
	})
}
