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
	c := s.current()
	s.applyFileSettings()
	space := &spill.Space{Memory: cmp.Or(s.task().Memory(), s.memory).Child(), WorkMem: c.workMem, HashMem: c.hashMem, Helpers: int(c.gather), Rows: s.engine.SpillRows, Files: &s.files}
	if !c.limited {
		space.Spare = s.engine.Memory.Limit() / spareShare
	}
	return space
}

func (s *Session) applyFileSettings() {
	c := s.current()
	s.files.Limit, s.log.tempFilesFrom = c.tempFiles, c.logging.TempFiles
}
