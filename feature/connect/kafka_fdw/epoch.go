package kafka_fdw

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"datapunk/feature/internal/connector"
)

// epochEnd is the leader epoch of the last fetched record and the offset after it, or zero if there is none.
type epochEnd struct {
	epoch  int32
	offset int64
}

const epochFormat = "%d:%d:%d" // in a position: partition, epoch, offset

// checkEpoch fails if a new leader lacks records that were fetched, and so may have others at their offsets (KIP-320).
func (t *topic) checkEpoch(ctx context.Context, p *partition) error {
	current := t.epochs[p.number]
	if p.last.offset == 0 || p.last.epoch < 0 || current <= max(p.last.epoch, p.checkedEpoch) {
		return nil
	}
	request := kmsg.OffsetForLeaderEpochRequest{ReplicaID: -1, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: t.name,
		Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{Partition: p.number, CurrentLeaderEpoch: current, LeaderEpoch: p.last.epoch}}}}}
	response, err := request.RequestWith(ctx, t.Broker(int(t.leaders[p.number])))
	if err != nil {
		return err
	}
	for _, found := range response.Topics {
		for _, end := range found.Partitions {
			if err := kerr.ErrorForCode(end.ErrorCode); err != nil {
				return err
			} else if end.EndOffset >= 0 && end.EndOffset < p.last.offset {
				return connector.Lost("partition %s was truncated at offset %d by an unclean leader election", p.source, end.EndOffset)
			}
		}
	}
	p.checkedEpoch = current
	return nil
}
