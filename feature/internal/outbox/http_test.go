package outbox

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

func TestCharset(t *testing.T) {
	for sent, want := range map[string]string{"caf\xe9": "café", "a\x81": "a\ufffd", "a\x00": "a\ufffd"} {
		header := http.Header{"Content-Type": {"text/plain; charset=windows-1252"}}
		body, err := readBody(&http.Response{Header: header, Body: io.NopCloser(strings.NewReader(sent))}, 10)
		if got := ValidText(string(body)); err != nil || got != want {
			t.Errorf("%q: got %q, %v; want %q", sent, got, err, want)
		}
	}
}
