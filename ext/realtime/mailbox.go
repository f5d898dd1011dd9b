package realtime

import "sync"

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
	return messageWeight * i.message.size()
}

// mailbox is a socket's queue.
type mailbox struct {
	ready chan struct{} // has a value if there may be items

	mu    sync.Mutex
	items []item
	bytes int
}

// put reports false if the mailbox is full.
func (m *mailbox) put(i item) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.bytes > maxBacklog {
		return false
	}
	m.items, m.bytes = append(m.items, i), m.bytes+i.size()
	m.signal()
	return true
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
	m.items, m.bytes = m.items[1:], m.bytes-first.size()
	m.signal()
	return first, true
}

func (m *mailbox) signal() {
	select {
	case m.ready <- struct{}{}:
	default:
	}
}
