package space

import "datapunk/internal/budget"

// Scored is an item with its distance.
type Scored[T any] struct {
	Distance float32
	Item     T
}

// Heap is a binary min-heap by distance. It avoids the interface calls of container/heap.
type Heap[T any] []Scored[T]

// Push adds an item.
func (h *Heap[T]) Push(distance float32, item T) {
	*h = append(*h, Scored[T]{})
	s, i := *h, len(*h)-1
	for ; i > 0 && s[(i-1)/2].Distance > distance; i = (i - 1) / 2 {
		s[i] = s[(i-1)/2]
	}
	s[i] = Scored[T]{distance, item}
}

// PushChecked is Push for a heap of rows. It checks that there is memory before the heap grows.
func (h *Heap[T]) PushChecked(distance float32, item T) error {
	const bytesPerRow = 64
	if len(*h) == cap(*h) {
		if err := budget.Check(bytesPerRow * int64(len(*h))); err != nil {
			return err
		}
	}
	h.Push(distance, item)
	return nil
}

// Pop removes the nearest item.
func (h *Heap[T]) Pop() Scored[T] {
	s, n := *h, len(*h)-1
	top, last, i := s[0], s[n], 0
	for child := 1; child < n; i, child = child, 2*child+1 {
		if child+1 < n && s[child+1].Distance < s[child].Distance {
			child++
		}
		if s[child].Distance >= last.Distance {
			break
		}
		s[i] = s[child]
	}
	s[i], *h = last, s[:n]
	return top
}
