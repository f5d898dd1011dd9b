package message

import (
	"sync"
	"sync/atomic"

	"datapunk/internal/pgerr"
)

// Queue is what functions tell the client, from any goroutine, until the session's own passes it on.
type Queue struct {
	mu   sync.Mutex
	list []*pgerr.Error
	// Raised grows with each notice of the session, whether it is queued here or sent at once.
	Raised atomic.Int64
}

// Add queues a notice.
func (h *Queue) Add(notice *pgerr.Error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.Raised.Add(1)
	h.list = append(h.list, notice)
}

// Take empties the queue.
func (h *Queue) Take() []*pgerr.Error {
	h.mu.Lock()
	defer h.mu.Unlock()
	list := h.list
	h.list = nil
	return list
}

// Len returns the number of queued notices.
func (h *Queue) Len() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.list)
}

// Truncate forgets all but the first n.
func (h *Queue) Truncate(n int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.list = h.list[:min(n, len(h.list))]
}
