package consensus

// line is what the operator is to be told.
type line struct {
	format string
	args   []any
}

const keptLines = 1000

func (h host) Log(format string, args ...any) {
	if len(h.lines) < keptLines {
		h.lines = append(h.lines, line{format, args})
	}
	h.wakeTeller.raise()
}

func (g *Group) log(format string, args ...any) {
	g.mu.Lock()
	defer g.mu.Unlock()
	host{g}.Log(format, args...)
}

// keepTelling writes the lines. It has a goroutine of its own, since they may go to a disk that is stuck.
func (g *Group) keepTelling() {
	for g.wakeTeller.wait(g.life) {
		g.tell()
	}
}

func (g *Group) tell() {
	g.mu.Lock()
	lines := g.lines
	g.lines = nil
	g.mu.Unlock()
	for _, l := range lines {
		g.o.Log(l.format, l.args...)
	}
}
