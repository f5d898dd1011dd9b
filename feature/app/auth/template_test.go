package auth

import (
	"strings"
	"testing"
)

func TestRenderBody(t *testing.T) {
	values := mailValues{RedirectTo: "notes://home?a=1&b=2", SiteURL: "https://example.com", Token: "123456", TokenHash: "h",
		ConfirmationURL: "https://example.com/verify?token=h&type=signup",
		Data:            map[string]any{"name": "<b> x", "null": nil, "nul": "\x00b", "1st": 1, "link": "javascript:alert(1)", "tags": []any{"a", "<"}}}
	for text, want := range map[string]string{
		`{{ if .Data.name }}Hi {{ .Data.name }}{{ else }}Hi{{ end }}`:                  `Hi &lt;b&gt; x`,
		`{{ if eq .Data.language "de" }}Hallo{{ else }}Hello{{ end }}`:                 `Hello`,
		`{{ range .Data.tags }}[{{ . }}]{{ end }}{{ with .Data }}{{ .name }}{{ end }}`: `[a][&lt;]&lt;b&gt; x`,
		`{{ .Data.none }}{{ .Data.none.a }}{{ .Data.null }}{{ index .Data "1st" }}`:    `1`,
		`<a href="{{ .RedirectTo }}">`:                                                 `<a href="notes://home?a=1&amp;b=2">`,
		`<a href="/?to={{ .RedirectTo }}">`:                                            `<a href="/?to=notes%3a%2f%2fhome%3fa%3d1%26b%3d2">`,
		`<a href="{{ .Data.link }}">`:                                                  `<a href="#ZgotmplZ">`,
		`<!DOCTYPE html><!--[if mso]>{{ .Data.name }}<![endif]-->`:                     `<!DOCTYPE html>`,
		`<img onerror="f('\')">{{ .Token }}`:                                           `<img onerror="f('\')">123456`,
		`{{ .Data.nul }}`:                                                              "\ufffdb",
		`<a href="{{ .ConfirmationURL }}">{{ .Token }}</a>`:                            `<a href="https://example.com/verify?token=h&amp;type=signup">123456</a>`,
		`<a href="{{ .SiteURL }}/confirm?token_hash={{ .TokenHash }}&type=email">`:     `<a href="https://example.com/confirm?token_hash=h&type=email">`,
		`<a href="{{ .SiteURL }}/?url={{ .ConfirmationURL }}">`:                        `<a href="https://example.com/?url=https%3a%2f%2fexample.com%2fverify%3ftoken%3dh%26type%3dsignup">`,
	} {
		if got, err := renderBody(text, values); got != want || err != nil {
			t.Errorf("%s: got %s, %v, want %s", text, got, err, want)
		}
	}
	for text, want := range map[string]string{
		`<p style="font-family:"Arial"">{{ .Data.name }}`:            "in attribute name",
		`{{ range 5000 }}` + strings.Repeat("x", 1000) + `{{ end }}`: "at most",
	} {
		if _, err := renderBody(text, values); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.50s: got %v, want an error with %q", text, err, want)
		}
	}
}

func TestRenderSubject(t *testing.T) {
	got, err := renderSubject("Q&A <{{ .Data.name }}>{{ .Data.none }}", mailValues{Data: map[string]any{"name": "a\r\nb"}})
	if want := "Q&A <a b>"; got != want || err != nil {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}
