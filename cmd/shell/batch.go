package shell

import (
	"slices"
	"strings"
)

// batch holds complete statements until a line ends with a semicolon. They are sent as one query, and hence one transaction.
// Only a script on standard input without -c and -f is run this way.
type batch []*statement

// endStatement runs the statement that the splitter has completed, or adds it to the batch.
func (s *Shell) endStatement() error {
	in := s.input
	t := in.take()
	if !in.batched || !in.active() {
		return s.runStatement(t)
	}
	if t.pending() {
		in.batch = append(in.batch, t)
	}
	if t.copiesIn { // its rows follow
		return s.runBatch()
	}
	return nil
}

func (s *Shell) runBatch() error {
	statements := s.input.batch
	if s.input.batch = nil; len(statements) == 0 {
		return nil
	}
	last := statements[len(statements)-1]
	joined := statement{first: last.first, copiesIn: last.copiesIn}
	for _, t := range statements {
		joined.text = append(append(joined.text, t.text...), ' ')
	}
	err := s.runStatement(&joined)
	s.previous = last.sql()
	return err
}

// runBatchBeforeCommand runs the batch, unless the next backslash command discards its unfinished last statement.
func (s *Shell) runBatchBeforeCommand() error {
	if in := s.input; in.pending() && slices.Contains([]string{"r", "reset", "q", "quit"}, strings.TrimSpace(in.rest)) {
		in.batch = nil
	}
	return s.runBatch()
}
