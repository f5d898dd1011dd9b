package realtime

import (
	"sync"
	"time"

	"datapunk/feature/app/api"
	"datapunk/internal/background"
)

// A mailbox holds about this many bytes of messages, and as many of batches.
const maxBacklog = 4 << 20

// content is a message or a batch, which many mailboxes may share.
type content struct {
	message *message
	batch   *batch
}

func (c content) size() int {
	if c.batch != nil {
		return c.batch.bytes
	}
	return c.message.size()
}

// item is an entry of a mailbox.
type item struct {
	content
	to *channel
	// These are for a batch. The channel has had its changes up to the LSN after.
	after  uint64
	posted time.Time
}

// backlog charges the contents of all mailboxes to the memory budget. What several of them share counts once.
type backlog struct {
	memory api.Memory

	mu      sync.Mutex
	holders map[content]int
}

// hold reports with an error whether others hold memory, so that waiting may help.
func (b *backlog) hold(c content) (shared bool, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.holders[c] == 0 {
		if err := b.memory.Charge(c.size()); err != nil {
			return len(b.holders) > 0, err
		}
	}
	b.holders[c]++
	return false, nil
}

func (b *backlog) release(c content) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.holders[c]--; b.holders[c] == 0 {
		delete(b.holders, c)
		b.memory.Release(int64(c.size()))
	}
}

// mailbox is a socket's queue. An item stays in it until it has been delivered.
type mailbox struct {
	backlog *backlog
	ready   chan struct{} // has a value if there may be items
	wake    func()        // is called after put

	mu                       sync.Mutex
	items                    []item
	messageBytes, batchBytes int
	closed                   bool
}

func (m *mailbox) bytesOf(i item) *int {
	if i.batch != nil {
		return &m.batchBytes
	}
	return &m.messageBytes
}

// put fails if the mailbox or the memory budget is full. It then reports whether that may pass.
func (m *mailbox) put(i item) (temporary bool, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if *m.bytesOf(i) > maxBacklog || m.closed {
		return !m.closed, errSlow
	}
	if temporary, err := m.backlog.hold(i.content); err != nil {
		return temporary, err
	}
	m.items = append(m.items, i)
	*m.bytesOf(i) += i.size()
	background.Wake(m.ready)
	m.wake()
	return false, nil
}

func (m *mailbox) close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, i := range m.items {
		m.backlog.release(i.content)
	}
	m.items, m.closed = nil, true
}

func (m *mailbox) first() (item, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.items) == 0 {
		return item{}, false
	}
	return m.items[0], true
}

// pop removes the first item.
func (m *mailbox) pop() {
	m.mu.Lock()
	defer m.mu.Unlock()
	*m.bytesOf(m.items[0]) -= m.items[0].size()
	m.backlog.release(m.items[0].content)
	m.items[0] = item{}
	if m.items = m.items[1:]; len(m.items) == 0 {
		m.items = nil
	} else {
		background.Wake(m.ready)
	}
}

// idle reports whether the socket has no batch to deliver.
func (m *mailbox) idle() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.batchBytes == 0
}

// oldest returns the least of position and those of the batches, and the earliest of now and the times at which they were posted.
func (m *mailbox) oldest(position uint64, now time.Time) (uint64, time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, i := range m.items {
		if i.batch == nil {
			continue
		}
		if position = min(position, i.batch.position); i.posted.Before(now) {
			now = i.posted
		}
	}
	return position, now
}
