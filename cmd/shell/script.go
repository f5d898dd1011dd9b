package shell

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"golang.org/x/term"

	"datapunk/ingest/format/bom"
)

const (
	maxIncludeDepth = 64
	bufferSize      = 64 << 10
)

// source is a script, or the terminal.
type source struct {
	splitter
	path     string // empty unless it is a named file
	reader   *bufio.Reader
	terminal bool
	argument bool         // it is the text of a -c, so COPY reads standard input
	line     atomic.Int64 // COPY reads on while notices are reported
	queued   []string     // lines from a paste or the editor, which precede the reader's
	branches []branch
	batched  bool
	batch    batch
}

func (s *Shell) newSource(path string, file *os.File) *source {
	return &source{path: path, reader: bufio.NewReaderSize(interruptibleReader{file, &s.interrupted}, bufferSize), terminal: term.IsTerminal(int(file.Fd()))}
}

func textSource(text string) *source {
	return &source{reader: bufio.NewReader(strings.NewReader(text)), argument: true}
}

// readLine returns a line with its line break.
func (in *source) readLine() (string, error) {
	if len(in.queued) > 0 {
		line := in.queued[0]
		in.queued = in.queued[1:]
		in.line.Add(1)
		return line, nil
	}
	line, err := in.reader.ReadString('\n')
	if err != nil && (err != io.EOF || line == "") {
		return "", err
	}
	in.line.Add(1)
	return line, nil
}

// decode removes a byte order mark, and converts UTF-16.
func (in *source) decode() {
	if in.terminal {
		return
	}
	if first, _ := in.reader.Peek(1); len(first) == 1 && first[0] >= 0xef {
		in.reader = bufio.NewReaderSize(bom.NewReader(in.reader), bufferSize)
	}
}

// position is the prefix of messages.
func (in *source) position() string {
	if in.path == "" {
		return ""
	}
	return fmt.Sprintf("%s:%d: ", in.path, in.line.Load())
}

func expandHome(path string) string {
	if home, err := os.UserHomeDir(); err == nil && (path == "~" || strings.HasPrefix(path, "~/")) {
		return home + path[1:]
	}
	return path
}

func (s *Shell) include(c call) error {
	path := expandHome(c.arg(0))
	if (c.name == "ir" || c.name == "include_relative") && !filepath.IsAbs(path) {
		path = filepath.Join(filepath.Dir(s.input.path), path)
	}
	return s.runFile(path)
}

func (s *Shell) runFile(path string) error {
	if path == "-" {
		return s.runSource(s.stdin)
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	return s.runSource(s.newSource(path, file))
}

func (s *Shell) runSource(in *source) error {
	if s.depth == maxIncludeDepth {
		return fatalError{fmt.Errorf("%sfiles are included more than %d deep", s.input.position(), maxIncludeDepth)}
	}
	outer := s.input
	s.input, s.depth = in, s.depth+1
	defer func() { s.input, s.depth = outer, s.depth-1 }()
	for in.decode(); ; {
		line, err := in.readLine()
		if err == io.EOF {
			return s.finishSource()
		} else if err != nil {
			return err
		}
		if s.variables["ECHO"] == "all" && line != "\n" {
			fmt.Fprintln(s.stdout, strings.TrimSuffix(line, "\n"))
		}
		if err := s.runLine(line); err == errQuit {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// finishSource runs a last statement that lacks its semicolon.
func (s *Shell) finishSource() error {
	if len(s.input.branches) > 0 {
		return s.settle(errors.New(`\if has no \endif`))
	}
	return s.settle(cmp.Or(s.endStatement(), s.runBatch()))
}

// runLine runs the statements and commands that a line completes.
func (s *Shell) runLine(line string) (err error) {
	in := s.input
	if err := s.checkEncoding(line); err != nil {
		return fatalError{fmt.Errorf("%s%w", in.position(), err)}
	}
	for in.feed(line); err == nil; {
		variables := s.variables
		if !in.active() {
			variables = nil
		}
		switch in.next(variables, s.conn.ParameterStatus("standard_conforming_strings") == "off") {
		case endOfLine:
			if len(in.batch) == 0 || in.pending() {
				return nil
			}
			return s.settle(s.runBatch())
		case endOfStatement:
			err = s.settle(s.endStatement())
		case backslashCommand:
			if err = s.settle(s.runBatchBeforeCommand()); err == nil {
				err = s.settle(s.runCommand())
			}
		}
	}
	return err
}

// checkEncoding refuses lines that the server would read differently from the splitter.
func (s *Shell) checkEncoding(line string) error {
	if strings.IndexByte(line, 0) >= 0 {
		return errors.New("the input has a zero byte: it is compressed, an archive for pg_restore, or UTF-16 without a byte order mark")
	}
	if encoding := s.conn.ParameterStatus("client_encoding"); slices.Contains([]string{"SJIS", "SHIFT_JIS_2004", "BIG5", "GBK", "GB18030", "JOHAB"}, encoding) {
		for i := 1; i < len(line); i++ {
			if line[i] == '\\' && line[i-1] >= 0x80 {
				return fmt.Errorf("a character in %s cannot be told from a backslash: convert the script to UTF-8", encoding)
			}
		}
	}
	return nil
}

func (s *Shell) runStatement(t *statement) (err error) {
	line := s.input.line.Load()
	if t.pending() && s.input.active() {
		s.previous = t.sql()
		err = s.send(s.previous)
	}
	if t.copiesIn && s.input.line.Load() == line {
		err = cmp.Or(s.skipCopyData(), err)
	}
	return err
}
