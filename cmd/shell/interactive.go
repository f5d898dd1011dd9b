package shell

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"
)

// interact reads from the terminal until \q or Ctrl-D, neither of which runs an unfinished statement.
func (s *Shell) interact() error {
	s.confirm(`datapunk sql, connected to %s. \? for help, \h for SQL, \q to quit.`, s.conn.config.Database)
	if path := expandHome("~/.datapunkrc"); !s.noStartupFile && !modificationTime(path).IsZero() {
		s.abandon(s.runFile(path))
	}
	past := &history{}
	if !s.noEditor && s.stdout.terminal && os.Getenv("TERM") != "dumb" {
		past = openHistory(historyPath(), s.stderr)
		s.editor = newEditor(past)
	}
	for {
		text, err := s.readTyped(s.prompt(), s.complete)
		if err == io.EOF {
			return nil
		} else if err != nil && err != errInterrupted {
			return err
		} else if err == nil {
			err = s.runTyped(text, past)
		}
		if err == errQuit {
			return nil
		}
		if s.abandon(err); !s.stdin.pending() {
			past.finishEntry()
		}
		if s.conn.IsClosed() { // input that was typed ahead must not run in a new session, outside its transaction
			return errConnectionLost
		}
	}
}

func (s *Shell) readTyped(prompt string, complete completer) (string, error) {
	if s.editor != nil {
		return s.editor.read(prompt, complete)
	}
	fmt.Fprint(s.stdout, prompt)
	line, err := s.stdin.readLine()
	if err != nil {
		fmt.Fprintln(s.stdout)
	}
	return strings.TrimSuffix(line, "\n"), err
}

// runTyped runs one line, or several that were pasted or recalled.
func (s *Shell) runTyped(text string, past *history) error {
	in := s.stdin
	if word := strings.ToLower(strings.Trim(text, " ;")); !in.pending() {
		text = cmp.Or(map[string]string{"help": `\?`, "quit": `\q`, "exit": `\q`}[word], text)
	}
	for in.enqueue(text); len(in.queued) > 0; {
		line, _ := in.readLine()
		past.entry += line
		if err := s.runLine(line); err != nil {
			return err
		} else if !in.pending() {
			past.finishEntry()
		}
	}
	return nil
}

// abandon discards the remaining input after Ctrl-C, or after an error that would end a script.
func (s *Shell) abandon(err error) {
	if s.interrupted.Swap(false) && s.editor != nil {
		s.editor.discardKeys()
	}
	if err == nil {
		return
	}
	s.stdin.take()
	s.stdin.queued, s.stdin.branches = nil, nil
	if err != errInterrupted && err != errStopped && !s.conn.IsClosed() {
		s.report(err)
	}
}

// prompt shows the database, what is unfinished, and the state of the transaction.
func (s *Shell) prompt() string {
	in, state := s.stdin, "="
	switch {
	case !in.active():
		state = "@"
	case in.quote != "":
		state = in.quote[:1]
	case in.comments > 0:
		state = "*"
	case in.parens > 0:
		state = "("
	case in.pending():
		state = "-"
	}
	return escapeControls(s.conn.config.Database) + state + map[byte]string{inTransaction: "*", failed: "!"}[s.conn.TxStatus()] + "> "
}
