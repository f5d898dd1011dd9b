package sink

import (
	"errors"
	"slices"

	"datapunk/ext"
)

// message is an encoded event.
type message struct {
	event        identity
	key, value   []byte
	otherKey     string // of the other half of a key update
	acknowledged bool
}

// refusal is the error of a request whose content the destination does not take.
type refusal struct {
	error
	tooLarge bool
}

// transport sends messages to a broker or a webhook.
type transport interface {
	// post sends a batch in order. If it fails, it may mark those that need not be repeated.
	post([]*message) error
	close()
}

// batcher is the destination that sends Debezium's events by a transport.
type batcher struct {
	transport
	host     ext.Host
	maxBytes int
	schemas  bool
	// partitioned means that a batch arrives in any order, so a truncation is sent alone.
	partitioned bool

	rejects *rejections // of the round
	pending []*message
	bytes   int
}

func (b *batcher) send(from *origin, change *ext.Change) error {
	b.rejects = from.rejects
	halves := from.split(change)
	for i, c := range halves {
		otherKey := ""
		if len(halves) == 2 {
			otherKey = from.identify(halves[1-i]).key
		}
		if err := b.add(from, c, otherKey); err != nil {
			return err
		}
	}
	return nil
}

func (b *batcher) add(from *origin, c *ext.Change, otherKey string) (err error) {
	m := &message{event: from.identify(c), otherKey: otherKey}
	if m.key, m.value, err = from.event(c, m.event, b.host.Now().UnixMilli(), b.schemas); err != nil && causedByValue(err) {
		return b.rejects.add(m.event, "", err)
	}
	barrier := b.partitioned && len(b.pending) > 0 && (c.Op == 'T' || b.pending[0].event.op == 'T')
	if err == nil && (barrier || b.bytes+len(m.value) > b.maxBytes) {
		err = b.flush()
	}
	b.pending, b.bytes = append(b.pending, m), b.bytes+2*len(m.key)+len(m.value)
	return err
}

func (b *batcher) flush() error {
	batch := b.pending
	b.pending, b.bytes = nil, 0
	return b.deliver(batch)
}

// deliver bisects a refused batch to find the events that are the cause.
func (b *batcher) deliver(batch []*message) error {
	if len(batch) == 0 {
		return nil
	}
	err := b.post(batch)
	refused, isRefusal := errors.AsType[refusal](err)
	left := slices.DeleteFunc(batch, func(m *message) bool { return err == nil || m.acknowledged })
	switch b.rejects.accepted = b.rejects.accepted || len(left) < len(batch); {
	case !isRefusal:
		return err
	case len(batch) == 1:
		if !refused.tooLarge {
			b.rejects.doubtful = refused.error
		}
		return b.rejects.add(batch[0].event, "", refused.error)
	}
	if err := b.deliver(left[:len(left)/2]); err != nil {
		return err
	}
	return b.deliver(left[len(left)/2:])
}
