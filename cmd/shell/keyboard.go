package shell

import (
	"bytes"
	"io"
	"os"
	"unicode/utf8"
	_ "unsafe" // for linkname
)

// editorInput is where the line editor reads keys. The library has no public way to set it.
//
//go:linkname editorInput github.com/reeflective/readline/internal/core.Stdin
var editorInput io.ReadCloser

// keyboard returns whole characters, because the editor drops one that spans two reads. It also makes CRLF one key.
type keyboard struct{ *os.File }

func (k keyboard) Read(p []byte) (int, error) {
	n, err := k.File.Read(p[:len(p)-utf8.UTFMax])
	for err == nil && n < len(p) && endsInsideRune(p[:n]) {
		var more int
		more, err = k.File.Read(p[n : n+1])
		n += more
	}
	return copy(p, bytes.ReplaceAll(p[:n], []byte("\r\n"), []byte("\r"))), err
}

func endsInsideRune(text []byte) bool {
	for i := len(text) - 1; i >= 0; i-- {
		if utf8.RuneStart(text[i]) {
			return !utf8.FullRune(text[i:])
		}
	}
	return false
}
