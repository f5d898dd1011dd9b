package session

import (
	"sync"
	"sync/atomic"

	"datapunk/internal/pgerr"
)

// heard is what functions tell the client, from any goroutine, until the session's own passes it on.
type heard struct {
	sync.Mutex
	list []*pgerr.Error
	// raised grows with each notice of the session, whether it is queued here or sent at once.
	raised atomic.Int64
}

func (h *heard) add(notice *pgerr.Error) {
	h.Lock()
	defer h.Unlock()
	h.raised.Add(1)
	h.list = append(h.list, notice)
}

func (h *heard) take() []*pgerr.Error {
	h.Lock()
	defer h.Unlock()
	list := h.list
	h.list = nil
	return list
}

func (h *heard) count() int {
	h.Lock()
	defer h.Unlock()
	return len(h.list)
}

// backTo forgets all but the first n.
func (h *heard) backTo(n int) {
	h.Lock()
	defer h.Unlock()
	h.list = h.list[:min(n, len(h.list))]
}
