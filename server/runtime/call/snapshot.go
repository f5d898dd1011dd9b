package call

import "datapunk/kv"

// snapshot says what the queries of the innermost routine see. It corresponds to the top of PostgreSQL's active snapshot stack.
type snapshot struct {
	active  kv.View // of the query that is running in this routine, or nil
	borrows bool    // its queries all use shared; else each takes its own
	shared  kv.View // nil until View opens it, if no query has called the routine
	opened  bool    // by View
}

// Activate sets the view of the running query, which may be nil, and returns the previous one.
func (s *Stack) Activate(view kv.View) (previous kv.View) {
	previous, s.snapshot.active = s.snapshot.active, view
	return previous
}

// Borrows reports whether the next query must use View.
func (s *Stack) Borrows() bool { return s.snapshot.borrows }

// Borrowed returns the view that the next query must use, or nil if that will get a new one.
func (s *Stack) Borrowed() kv.View {
	if !s.snapshot.borrows {
		return nil
	}
	return s.snapshot.shared
}

// View returns the snapshot that all queries of a non-volatile routine share.
func (s *Stack) View() (kv.View, error) {
	if s.snapshot.shared == nil {
		view, err := s.session.OpenView()
		if err != nil {
			return nil, err
		}
		s.snapshot.shared, s.snapshot.opened = view, true
	}
	return s.snapshot.shared, nil
}

// Borrow makes queries use the caller's snapshot until end is called. caller may be nil.
func (s *Stack) Borrow(caller Caller) (end func()) {
	outer := s.pushSnapshot(true, caller)
	return func() { s.popSnapshot(outer) }
}

func (s *Stack) pushSnapshot(borrows bool, caller Caller) (outer snapshot) {
	outer, s.snapshot = s.snapshot, snapshot{borrows: borrows}
	switch {
	case !borrows:
	case caller != nil:
		s.snapshot.shared = caller.View()
	case outer.active != nil:
		s.snapshot.shared = outer.active
	default:
		s.snapshot.shared = outer.shared
	}
	return outer
}

func (s *Stack) popSnapshot(outer snapshot) {
	switch {
	case !s.snapshot.opened:
	case outer.borrows: // it has had no query yet
		outer.shared, outer.opened = s.snapshot.shared, true
	default:
		s.session.CloseView(s.snapshot.shared)
	}
	s.snapshot = outer
}
