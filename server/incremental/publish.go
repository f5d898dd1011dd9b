package incremental

import "slices"

// A statement buffers its changes until it ends. But its triggers and volatile functions see the rows that it has
// written so far, and must see them in immediate views too. So each snapshot and savepoint first publishes the
// buffers: it adds their new parts to the transaction's pending changes. A large statement later replaces these
// small deltas by whole chunks, which can spill.

// register notes that a capture has changes to publish.
func (c *capture) register() {
	l := c.m.env.Local()
	if len(c.affected) > 0 && l.running == 0 && !c.m.env.previews && !slices.Contains(l.buffering, c) {
		l.buffering = append(l.buffering, c)
	}
}

func (c *capture) unregister() {
	if l := c.m.env.Local(); l.buffering != nil {
		l.buffering = slices.DeleteFunc(l.buffering, func(other *capture) bool { return other == c })
	}
	c.base, c.top = nil, nil
}

// publish adds the buffered changes of the running statements to the pending ones.
func (l *Local) publish() {
	if len(l.buffering) == 0 || l.running > 0 {
		return
	}
	for _, c := range l.buffering {
		consecutive := c.top != nil && c.top == l.pending
		if !consecutive {
			c.base = l.pending
		}
		for i := range c.subscribers {
			s := &c.subscribers[i]
			if !consecutive {
				s.pending, s.published = s.pending[s.published:], 0
			}
			if len(s.pending) > s.published && !s.queues {
				l.pending = c.m.newDelta(s.state, slices.Clip(s.pending[s.published:]))
				s.published, s.changed = len(s.pending), true
			}
		}
		c.top = l.pending
	}
	l.buffering = nil
}

// retract takes back what publish has added, unless other changes have followed it.
func (c *capture) retract() {
	if l := c.m.env.Local(); c.top != nil && c.top == l.pending {
		l.pending = c.base
		for i := range c.subscribers {
			c.subscribers[i].published = 0
		}
	}
	c.base, c.top = nil, nil
}
