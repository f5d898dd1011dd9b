package plpgsql

// Scope is a visible name, linked to those declared before it. A label ends a level, and may qualify the names declared in its
// block.
type Scope struct {
	outer *Scope
	name  string
	datum int // -1: a label
	kind  labelKind
	plain bool // a scalar, which has no fields
}

type labelKind uint8

const (
	blockLabel labelKind = iota
	loopLabel
	otherLabel
)

// Find resolves a name of up to three parts. It returns the variable, or -1, and the number of parts that name it; the rest
// name a field. If local is set, it searches only the innermost level.
func (s *Scope) Find(parts []string, local bool) (datum, used int) {
	for s != nil {
		first := s
		for ; s.datum >= 0; s = s.outer {
			if s.name == parts[0] && (len(parts) == 1 || !s.plain) {
				return s.datum, 1
			}
		}
		if len(parts) > 1 && s.name == parts[0] {
			for v := first; v.datum >= 0; v = v.outer {
				if v.name == parts[1] && (len(parts) == 2 || !v.plain) {
					return v.datum, 2
				}
			}
		}
		if local {
			break
		}
		s = s.outer
	}
	return -1, 0
}

// label finds a label around.
func (s *Scope) label(name string) *Scope {
	for ; s != nil; s = s.outer {
		if s.datum < 0 && s.name == name {
			return s
		}
	}
	return nil
}

// loop finds the innermost loop.
func (s *Scope) loop() *Scope {
	for ; s != nil; s = s.outer {
		if s.datum < 0 && s.kind == loopLabel {
			return s
		}
	}
	return nil
}
