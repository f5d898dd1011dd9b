package evict

// s3FIFO implements S3-FIFO. New items pass through a small queue, and reach the main one only if they are used there or return soon
// after their eviction. A scan therefore displaces only the small queue.
type s3FIFO struct {
	small, main queue
	// The ghost queue has the hashes of the items last evicted from small. ghosts counts their occurrences.
	ghostQueue []uint64
	ghosts     map[uint64]int
}

const (
	smallShare      = 10 // the small queue has a tenth of the space
	maxReinsertions = 3
)

func (p *s3FIFO) add(it *item) {
	if p.ghosts[it.hash] > 0 {
		p.main.push(it)
	} else {
		p.small.push(it)
	}
}

func (p *s3FIFO) touch(it *item) { it.frequency = min(it.frequency+1, maxReinsertions) }

func (p *s3FIFO) victim() *item {
	for p.main.count == 0 || p.small.size*smallShare > p.small.size+p.main.size {
		it := p.small.oldest
		if it.frequency == 0 {
			p.addGhost(it.hash)
			return it
		}
		it.frequency = 0
		p.main.push(it)
	}
	for p.main.oldest.frequency > 0 {
		p.main.oldest.frequency--
		p.main.push(p.main.oldest)
	}
	return p.main.oldest
}

func (p *s3FIFO) addGhost(hash uint64) {
	p.ghostQueue = append(p.ghostQueue, hash)
	p.ghosts[hash]++
	for len(p.ghostQueue) > p.small.count+p.main.count {
		oldest := p.ghostQueue[0]
		p.ghostQueue = p.ghostQueue[1:]
		if p.ghosts[oldest]--; p.ghosts[oldest] == 0 {
			delete(p.ghosts, oldest)
		}
	}
}
