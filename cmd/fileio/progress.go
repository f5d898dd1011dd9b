package fileio

import (
	"fmt"
	"io"
	"os"
	"strings"
	"time"
	"unicode"

	"golang.org/x/term"
)

// console prints messages, and below them a progress bar if it is a terminal.
type console struct {
	out   io.Writer
	drawn time.Time // zero if there is no bar
}

func (c *console) Progress(verb string, rows int64, total float64) {
	if f, ok := c.out.(*os.File); !ok || time.Since(c.drawn) < 100*time.Millisecond || !term.IsTerminal(int(f.Fd())) {
		return
	}
	const width = 30
	done := min(float64(rows)/max(total, 1), 0.99)
	fmt.Fprintf(c.out, "\r\x1b[K%s [%-*s] %2.0f%%  %d rows", verb, width, strings.Repeat("=", int(done*width))+">", 100*done, rows)
	c.drawn = time.Now()
}

func (c *console) clear() {
	if !c.drawn.IsZero() {
		fmt.Fprint(c.out, "\r\x1b[K")
		c.drawn = time.Time{}
	}
}

// printf prints a line without the control characters that a file may have brought in.
func (c *console) printf(message string, args ...any) {
	c.clear()
	fmt.Fprintln(c.out, strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			return '?'
		}
		return r
	}, fmt.Sprintf(message, args...)))
}
