package plane

import "container/heap"

// queue is a priority queue that yields the lowest cost first.
type queue[T any] []entry[T]

type entry[T any] struct {
	cost  float64
	value T
}

func (q *queue[T]) put(cost float64, value T) { heap.Push(q, entry[T]{cost, value}) }

func (q *queue[T]) take() (float64, T) {
	e := heap.Pop(q).(entry[T])
	return e.cost, e.value
}

func (q queue[T]) Len() int           { return len(q) }
func (q queue[T]) Less(i, k int) bool { return q[i].cost < q[k].cost }
func (q queue[T]) Swap(i, k int)      { q[i], q[k] = q[k], q[i] }
func (q *queue[T]) Push(e any)        { *q = append(*q, e.(entry[T])) }

func (q *queue[T]) Pop() (e any) {
	e, *q = last(*q), (*q)[:len(*q)-1]
	return e
}
