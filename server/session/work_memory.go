package session

import (
	"cmp"

	"datapunk/executor/spill"
)

// spareShare is the divisor of the node's statement memory that gives what one operator may use while half of that is free. It
// applies only if work_mem is not set.
const spareShare = 8

// space returns a new statement's memory account and temporary file space.
func (s *Session) space() *spill.Space {
	space := &spill.Space{Memory: cmp.Or(s.task().Memory(), s.memory).Child(), Files: &s.files}
	s.configure(space)
	return space
}

// configure gives a Space the current limits.
func (s *Session) configure(space *spill.Space) {
	c := s.current()
	s.applyFileSettings()
	space.WorkMem, space.HashMem, space.Helpers, space.Rows, space.Spare = c.workMem, c.hashMem, int(c.gather), s.engine.SpillRows, 0
	if !c.limited {
		space.Spare = s.engine.Memory.Limit() / spareShare
	}
}

func (s *Session) applyFileSettings() {
	c := s.current()
	s.files.Limit, s.log.tempFilesFrom = c.tempFiles, c.logging.TempFiles
}
