package shell

import (
	"fmt"
	"os"
	"strings"
	"unicode/utf8"

	"github.com/reeflective/readline"
	"github.com/reeflective/readline/inputrc"
	"golang.org/x/term"
)

// editorTabWidth is how the library shows a tab.
const editorTabWidth = 5

// completer returns the word that ends at the cursor, and its possible replacements.
type completer func(before, after string) (word string, candidates []string)

// editor adapts the line editor (decision 064).
type editor struct {
	*readline.Shell
	complete  completer
	prompt    string
	cursorRow int // below the prompt, as last drawn
}

func newEditor(past *history) *editor {
	editorInput = keyboard{os.Stdin}
	e := &editor{Shell: readline.NewShell(inputrc.WithApp("datapunk"))}
	for name, value := range map[string]bool{
		"enable-bracketed-paste":  true,
		"convert-meta":            false, // would turn é into a key sequence
		"input-meta":              true,
		"output-meta":             true,
		"echo-control-characters": false,
		"multiline-column":        false,
		"cursor-position-probe":   false, // costs a round trip per key, and hangs if the terminal does not answer
	} {
		e.Config.Vars[name] = value
	}
	e.Prompt.Primary(func() string { return e.prompt })
	e.SyntaxHighlighter = e.reserveRows
	e.History.Add("history", past)
	for _, prefix := range []string{`\e[`, `\eO`, `\M-[`, `\M-O`} { // the arrows also move within a statement of several lines
		for key, action := range map[string]string{"A": "up-line-or-history", "B": "down-line-or-history"} {
			if binds, key := e.Config.Binds["emacs"], inputrc.Unescape(prefix+key); strings.HasSuffix(binds[key].Action, "-history") {
				binds[key] = inputrc.Bind{Action: action}
			}
		}
	}
	e.Keymap.Register(map[string]func(){
		"complete":      e.completeWord,
		"menu-complete": e.completeWord,
		"self-insert":   e.insertKey,
		"abort":         e.interruptOr(e.Keymap.Commands()["abort"]),
	})
	return e
}

// interruptOr makes Ctrl-C always discard the line. The library's command only ends a search, and if more keys are waiting, it drops
// one of them and keeps the line.
func (e *editor) interruptOr(abort func()) func() {
	input := e.Line()
	return func() {
		interrupt, searching := string(e.Keys.Caller()) == "\x03", e.Line() != input
		if searching || !interrupt {
			abort()
		}
		if interrupt {
			e.Display.AcceptLine()
			e.History.Accept(false, false, readline.ErrInterrupt)
		}
	}
}

// read edits a line. If complete is nil, Tab is an ordinary character.
func (e *editor) read(prompt string, complete completer) (string, error) {
	e.prompt, e.complete, e.cursorRow = prompt, complete, 0
	line, err := e.Readline()
	if err == readline.ErrInterrupt {
		err = errInterrupted
	}
	return line, err
}

// discardKeys drops what was typed ahead, as the terminal does on Ctrl-C.
func (e *editor) discardKeys() {
	for !e.Keys.Empty() {
		e.Keys.Pop()
	}
}

// reserveRows runs before each redraw, and scrolls until there is a free row below the input. The library clears that row, and
// without the cursor's position it would clear the input at the bottom of the screen.
func (e *editor) reserveRows(line []rune) string {
	columns, rows, _ := term.GetSize(int(os.Stdout.Fd()))
	count := func(text []rune) (n int) {
		for part := range strings.SplitSeq(strings.ReplaceAll(string(text), "\t", blanks(editorTabWidth)), "\n") {
			n += width(e.prompt+part)/max(columns, 1) + 1
		}
		return n
	}
	if n := min(count(line), rows-1) - e.cursorRow; n > 0 {
		fmt.Printf("%s\x1b[%dA", strings.Repeat("\x1bD", n), n) // down with scrolling, and up again
	}
	e.cursorRow = count(line[:min(e.Cursor().Pos(), len(line))]) - 1
	return string(line)
}

// insertKey replaces the library's command, which drops combining marks and misplaces the cursor after a wide character.
func (e *editor) insertKey() {
	e.History.SkipSave()
	e.Cursor().InsertAt(e.Keys.Caller()...)
}

// completeWord inserts what all candidates share, or else lists them. The library's menu miscounts names that are not ASCII.
func (e *editor) completeWord() {
	line, at := *e.Line(), e.Cursor().Pos()
	if e.complete == nil || strings.TrimSpace(string(line[:at])) == "" || !e.Keys.Empty() { // indentation, or a paste without brackets
		e.Cursor().InsertAt('\t')
		return
	}
	word, candidates := e.complete(string(line[:at]), string(line[at:]))
	if len(candidates) == 0 {
		return
	}
	shared := commonPrefix(candidates)
	if len(candidates) == 1 && at == len(line) && !strings.ContainsAny(shared[len(shared)-1:], "./(") {
		shared += " "
	}
	if len(shared) <= len(word) {
		columns, _, _ := term.GetSize(int(os.Stdout.Fd()))
		e.Display.AcceptLine()
		fmt.Print(candidateGrid(candidates, columns))
		e.Display.PrintPrimaryPrompt()
		e.cursorRow = 0
		return
	}
	start := at - utf8.RuneCountInString(word)
	e.Line().Cut(start, at)
	e.Cursor().Set(start)
	e.Cursor().InsertAt([]rune(shared)...)
}

func commonPrefix(list []string) string {
	prefix := list[0]
	for _, text := range list {
		for !strings.HasPrefix(text, prefix) {
			_, size := utf8.DecodeLastRuneInString(prefix)
			prefix = prefix[:len(prefix)-size]
		}
	}
	return prefix
}

func candidateGrid(candidates []string, screenWidth int) (grid string) {
	const maxRows = 12
	size := block(candidates).width() + 2
	perRow := max((screenWidth-1)/size, 1)
	for i, text := range candidates {
		if i == maxRows*perRow {
			return fmt.Sprintf("%s(%d more)\r\n", grid, len(candidates)-i)
		}
		if grid += text + blanks(size-width(text)); (i+1)%perRow == 0 || i == len(candidates)-1 {
			grid += "\r\n"
		}
	}
	return grid
}
