package realtime

import (
	"sync"

	"datapunk/feature/app/api"
)

// A socket may fall behind by maxBacklog bytes of changes, which all subscribers share, or by a sixteenth of that in messages.
const (
	maxBacklog    = 64 << 20
	messageWeight = 16
)

// item is a message or a batch for a channel.
type item struct {
	to      *channel
	message *message
	batch   *batch
}

func (i item) size() int {
	if i.batch != nil {
		return i.batch.bytes
	}
	return i.message.size()
}

func (i item) weight() int {
	if i.batch != nil {
		return i.size()
	}
	return messageWeight * i.size()
}

// backlog charges the contents of all mailboxes to the memory budget. What several of them share counts once.
type backlog struct {
	memory api.Memory

	mu      sync.Mutex
	holders map[item]int // by items without their channel
}

func (b *backlog) hold(i item) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if i.to = nil; b.holders[i] == 0 {
		if err := b.memory.Charge(i.size()); err != nil {
			return err
		}
	}
	b.holders[i]++
	return nil
}

func (b *backlog) release(i item) {
	b.mu.Lock()
	defer b.mu.Unlock()
	i.to = nil
	if b.holders[i]--; b.holders[i] == 0 {
		delete(b.holders, i)
		b.memory.Release(int64(i.size()))
	}
}

// mailbox is a socket's queue.
type mailbox struct {
	backlog *backlog
	ready   chan struct{} // has a value if there may be items

	mu     sync.Mutex
	items  []item
	bytes  int
	closed bool
}

// put fails if the mailbox or the memory budget is full.
func (m *mailbox) put(i item) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.bytes > maxBacklog || m.closed {
		return errSlow
	}
	if err := m.backlog.hold(i); err != nil {
		return err
	}
	m.items, m.bytes = append(m.items, i), m.bytes+i.weight()
	m.signal()
	return nil
}

func (m *mailbox) close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, i := range m.items {
		m.backlog.release(i)
	}
	m.items, m.closed = nil, true
}

func (m *mailbox) take() (item, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.items) == 0 {
		m.items = nil
		return item{}, false
	}
	first := m.items[0]
	m.items[0] = item{}
	m.items, m.bytes = m.items[1:], m.bytes-first.weight()
	m.backlog.release(first)
	m.signal()
	return first, true
}

func (m *mailbox) signal() {
	select {
	case m.ready <- struct{}{}:
	default:
	}
}
