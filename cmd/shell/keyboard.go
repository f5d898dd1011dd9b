package shell

import (
	"bytes"
	"io"
	"os"
	"regexp"
	"sync"
	"unicode/utf8"
	_ "unsafe" // for linkname
)

// editorInput is where the line editor reads keys. The library has no public way to set it.
//
//go:linkname editorInput github.com/reeflective/readline/internal/core.Stdin
var editorInput io.ReadCloser

// cursorReport matches what terminals also send for Shift-F3. The editor would block for ever on one that it has not asked for.
var cursorReport = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\x1b\[\d+;\d+R`) })

// keyboard returns whole characters, because the editor drops one that spans two reads. It also makes CRLF one key.
type keyboard struct{ *os.File }

func (k keyboard) Read(p []byte) (int, error) {
	n, err := k.File.Read(p[:len(p)-utf8.UTFMax])
	for err == nil && n < len(p) && endsInsideRune(p[:n]) {
		var more int
		more, err = k.File.Read(p[n : n+1])
		n += more
	}
	keys := cursorReport().ReplaceAll(p[:n], nil)
	return copy(p, bytes.ReplaceAll(keys, []byte("\r\n"), []byte("\r"))), err
}

func endsInsideRune(text []byte) bool {
	for i := len(text) - 1; i >= 0; i-- {
		if utf8.RuneStart(text[i]) {
			return !utf8.FullRune(text[i:])
		}
	}
	return false
}
