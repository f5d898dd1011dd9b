package shell

import (
	"errors"
	"fmt"
	"strings"
)

// branch is an open \if.
type branch struct {
	active   bool
	decided  bool // no later branch may run
	seenElse bool
	saved    statement // as it was before the lines that are being skipped
}

func (in *source) active() bool {
	return len(in.branches) == 0 || in.branches[len(in.branches)-1].active
}

// conditional runs \if, \elif, \else and \endif. After an invalid condition no branch runs.
func (s *Shell) conditional(c call) error {
	in := s.input
	if c.name == "if" {
		in.branches = append(in.branches, branch{decided: !in.active(), saved: in.statement})
	} else if len(in.branches) == 0 {
		return fmt.Errorf(`\%s has no \if`, c.name)
	}
	b := &in.branches[len(in.branches)-1]
	if !b.active {
		in.statement = b.saved
	}
	b.saved, b.active = in.statement, false
	args, err := s.readArguments(!b.decided, false)
	switch {
	case c.name == "endif":
		in.branches = in.branches[:len(in.branches)-1]
	case b.seenElse:
		return errors.New(`only \endif can follow \else`)
	case c.name == "else":
		b.active, b.seenElse = !b.decided, true
	case !b.decided && err == nil:
		b.active, err = parseBool(strings.Join(args, " "))
	}
	b.decided = b.decided || b.active || err != nil
	return err
}
