package evict

const (
	maxFrequency = 15
	// agingPeriod is the number of accesses per item after which frequencies are halved, so that past popularity fades.
	agingPeriod = 16
)

// lfu evicts the least frequently used item, and among equals the least recently used.
type lfu struct {
	byFrequency [maxFrequency + 1]queue
	untilAging  int
}

func (p *lfu) add(it *item) {
	p.byFrequency[it.frequency].push(it)
	if p.untilAging--; p.untilAging < 0 {
		p.age()
	}
}

func (p *lfu) touch(it *item) {
	it.frequency = min(it.frequency+1, maxFrequency)
	p.add(it)
}

func (p *lfu) age() {
	count := p.byFrequency[0].count
	for f := 1; f <= maxFrequency; f++ {
		for q := &p.byFrequency[f]; q.oldest != nil; count++ {
			q.oldest.frequency /= 2
			p.byFrequency[f/2].push(q.oldest)
		}
	}
	p.untilAging = agingPeriod * count
}

func (p *lfu) victim() *item {
	for f := 0; ; f++ {
		if it := p.byFrequency[f].oldest; it != nil {
			return it
		}
	}
}
