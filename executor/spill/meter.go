package spill

import "sync"

// Meter adds up what several parts of one operator hold and write, in any goroutine.
type Meter struct {
	mu struct {
		sync.Mutex
		held, peak, disk int64
	}
}

// Metered is the same space, but what is held and written through it is counted by m too.
func (s *Space) Metered(m *Meter) *Space {
	if s == nil {
		return nil
	}
	return &Space{Memory: s.Memory, WorkMem: s.WorkMem, HashMem: s.HashMem, Spare: s.Spare, Helpers: s.Helpers, Rows: s.Rows, Files: s.Files, whole: s, meter: m}
}

func (m *Meter) add(memory, disk int64) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.held, m.mu.disk = m.mu.held+memory, m.mu.disk+disk
	m.mu.peak = max(m.mu.peak, m.mu.held)
}

// Usage is the most bytes that were held at once, and all that were written.
func (m *Meter) Usage() (memory, disk int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.peak, m.mu.disk
}
