package cli

import (
	"errors"
	"fmt"
	"io"

	"golang.org/x/term"
)

var errInterrupted = errors.New("interrupted")

// lineEditor reads lines at a terminal in raw mode. Unlike term.Terminal, it tells Ctrl-C from Ctrl-D.
type lineEditor struct {
	io.Writer
	keys     io.Reader
	terminal *term.Terminal
}

func newLineEditor(keys io.Reader, screen io.Writer) *lineEditor {
	e := &lineEditor{Writer: screen, keys: keys}
	e.terminal = term.NewTerminal(e, "")
	return e
}

// Read passes on one byte at a time, so that those after a Ctrl-C are not lost.
func (e *lineEditor) Read(p []byte) (int, error) {
	const ctrlC = 3
	n, err := e.keys.Read(p[:min(len(p), 1)])
	if n == 1 && p[0] == ctrlC {
		return 0, errInterrupted
	}
	return n, err
}

// readLine returns errInterrupted for Ctrl-C, and io.EOF for Ctrl-D on an empty line.
func (e *lineEditor) readLine(prompt string) (string, error) {
	e.terminal.SetPrompt(prompt)
	line, err := e.terminal.ReadLine()
	if err == errInterrupted { // only a new terminal forgets the line
		history := e.terminal.History
		e.terminal = term.NewTerminal(e, "")
		e.terminal.History = history
		fmt.Fprint(e, "^C\r\n")
	}
	return line, err
}
