package shell

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5/pgproto3"
)

// copyWriter sends CopyData messages.
type copyWriter struct{ conn *connection }

func (w copyWriter) Write(p []byte) (int, error) {
	return len(p), w.conn.write(&pgproto3.CopyData{Data: p})
}

// startCopy sends the data in the background, since the server may block until its notices are read.
func (c *connection) startCopy(produce func(io.Writer) error) (wait func()) {
	var sending sync.WaitGroup
	sending.Go(func() {
		w := bufio.NewWriterSize(copyWriter{c}, bufferSize)
		var last pgproto3.FrontendMessage = &pgproto3.CopyDone{}
		if err := cmp.Or(produce(w), w.Flush()); err != nil {
			last = &pgproto3.CopyFail{Message: err.Error()}
		}
		_ = c.write(last) // the receiver reports a lost connection
	})
	return sending.Wait
}

// copyFromInput copies the lines that follow the statement, up to a line with \. alone.
func (s *Shell) copyFromInput(w io.Writer) error {
	in := s.input
	if in.argument {
		return s.copyFromStdin(w)
	}
	return s.copyLines(in, w)
}

func (s *Shell) copyFromStdin(w io.Writer) error {
	switch {
	case s.stdin.terminal || slices.Contains(s.actions, action{"-", true}): // statements follow the rows
		return s.copyLines(s.stdin, w)
	case s.stdinCopied:
		return errors.New("an earlier COPY has read all of standard input")
	}
	s.stdinCopied = true
	_, err := io.Copy(w, s.stdin.reader)
	return err
}

func (s *Shell) copyLines(in *source, w io.Writer) error {
	if in.terminal && len(in.queued) == 0 {
		fmt.Fprintln(s.stdout, `Enter the rows, and end with \. on a line by itself.`)
	}
	for {
		line, err := s.readCopyLine(in)
		if err == io.EOF || strings.TrimRight(line, "\r\n") == `\.` {
			return nil
		} else if err != nil {
			return err
		}
		if _, err := io.WriteString(w, line); err != nil {
			return err
		}
	}
}

// readCopyLine reads a terminal through the editor, which may already hold the keys.
func (s *Shell) readCopyLine(in *source) (string, error) {
	if in == s.stdin && s.editor != nil && len(in.queued) == 0 {
		text, err := s.editor.read(">> ", nil)
		if err != nil {
			return "", err
		}
		in.enqueue(text)
	}
	return in.readLine()
}

// skipCopyData discards the rows of a COPY that has not started, which must not run as SQL.
func (s *Shell) skipCopyData() error {
	if s.input.terminal || s.input.argument {
		s.input.queued = nil
		return nil
	}
	return s.copyLines(s.input, io.Discard)
}

// copyCommand is a parsed \copy.
type copyCommand struct {
	sql           string
	from, program bool
	target        string
	stream        string // stdin, stdout, pstdin or pstdout, if target is one of these words
}

var copyTarget = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?is)\b(from|to)\b\s*(program\s+)?('(?:[^']|'')*'|[^\s;']+)(.*)`)
})

// parseCopy finds the first FROM or TO outside parentheses and quotes.
func parseCopy(text string) (c copyCommand, _ error) {
	for at := 0; ; {
		m := copyTarget().FindStringSubmatch(text[at:])
		if m == nil {
			return c, errors.New(`usage: \copy TABLE|(QUERY) from|to FILE|PROGRAM 'COMMAND'|stdin|stdout [OPTIONS]`)
		}
		head := text[:len(text)-len(m[0])]
		p := splitter{rest: head}
		if at = len(head) + len(m[1]); p.next(nil, false) != endOfLine || p.parens+p.comments > 0 || p.quote != "" || p.last == "." {
			continue
		}
		c = copyCommand{sql: "COPY " + head + "TO STDOUT " + m[4], from: strings.EqualFold(m[1], "from"), program: m[2] != "", target: m[3]}
		if c.from {
			c.sql = "COPY " + head + "FROM STDIN " + m[4]
		}
		switch word := strings.ToLower(c.target); {
		case word[0] == '\'':
			c.target = strings.ReplaceAll(c.target[1:len(c.target)-1], "''", "'")
		case word == "stdin", word == "stdout", word == "pstdin", word == "pstdout":
			c.stream = word
		}
		return c, nil
	}
}

func (s *Shell) copy(c call) error {
	command, err := parseCopy(c.arg(0))
	if err != nil {
		return err
	}
	if command.stream == "stdin" || command.stream == "stdout" || !s.input.active() {
		return s.runStatement(&statement{text: []byte(command.sql), first: "copy", copiesIn: command.from && command.stream == "stdin"})
	}
	return s.observe(command.sql, func() error {
		if command.from {
			return s.copyFrom(command)
		}
		return s.copyTo(command)
	})
}

func (s *Shell) copyFrom(c copyCommand) error {
	produce := s.copyFromStdin
	if c.program {
		produce = func(w io.Writer) error {
			program := systemCommand(c.target)
			program.Stdout = w
			return program.Run()
		}
	} else if c.stream == "" {
		file, err := os.Open(expandHome(c.target))
		if err != nil {
			return err
		}
		defer file.Close()
		produce = func(w io.Writer) error {
			in := s.newSource(c.target, file)
			in.decode()
			_, err := io.Copy(w, in.reader)
			return err
		}
	}
	return s.print(func(p *printer) error { return s.exchange(c.sql, p, produce) })
}

// copyTo opens its target only when the server has accepted the statement, so that a typo does not empty a file.
func (s *Shell) copyTo(c copyCommand) error {
	to := &copyReceiver{open: func() (*output, error) {
		switch {
		case c.program:
			return openPipe(systemCommand(c.target))
		case c.stream != "":
			return s.stdout, nil
		}
		return createFile(c.target)
	}}
	err := s.exec(c.sql, to)
	if to.buffer != nil {
		err = cmp.Or(err, to.buffer.Flush(), to.out.close())
	}
	if err == nil && c.stream == "" {
		s.confirm("%s", to.tag)
	}
	return err
}

type copyReceiver struct {
	table
	open   func() (*output, error)
	out    *output
	buffer *bufio.Writer
}

func (r *copyReceiver) Write(p []byte) (_ int, err error) {
	if r.buffer == nil {
		if r.out, err = r.open(); err != nil {
			return 0, err
		}
		r.buffer = bufio.NewWriterSize(r.out, bufferSize)
	}
	return r.buffer.Write(p)
}
