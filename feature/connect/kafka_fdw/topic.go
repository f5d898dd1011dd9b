package kafka_fdw

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"datapunk/feature/internal/connector"
	"datapunk/internal/pgerr"
)

// Special timestamps of ListOffsets.
const (
	latest   = -1
	earliest = -2
)

const fetchBytes = 1 << 20

// topic makes the requests for one topic. It fetches by itself because kgo's consumer does not report how far it has read past aborted
// and compacted records, so a scan could not tell that it has reached its end.
type topic struct {
	*Client
	name      string
	id        [16]byte // zero until it is known, and before Kafka 2.8
	committed bool
	leaders   []int32 // by partition
	epochs    []int32 // of the leaders, or -1 before Kafka 2.1

	partitionBytes int32 // replaces fetchBytes unless it is 0
}

// call runs requests, and repeats them with new metadata while partitions are moving between brokers.
func (t *topic) call(ctx context.Context, requests func(context.Context) error) error {
	return t.Remote.Call(ctx, func(ctx context.Context) error {
		err := requests(ctx)
		for (kerr.IsRetriable(err) || kgo.IsRetryableBrokerErr(err)) && t.Remote.Host.Sleep(ctx, 100*time.Millisecond) {
			if err = t.describe(ctx); err == nil {
				err = requests(ctx)
			}
		}
		return err
	})
}

// describe finds the partitions and their leaders.
func (t *topic) describe(ctx context.Context) error {
	request := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &t.name}}}
	response, err := request.RequestWith(ctx, t)
	if err != nil {
		return err
	}
	if len(response.Topics) != 1 || response.Topics[0].ErrorCode == kerr.UnknownTopicOrPartition.Code {
		return pgerr.Newf(pgerr.FdwTableNotFound, "topic \"%s\" does not exist on server \"%s\"", t.name, t.Remote.Server.Name)
	}
	found := response.Topics[0]
	if err := kerr.ErrorForCode(found.ErrorCode); err != nil {
		return err
	}
	if t.id != [16]byte{} && t.id != found.TopicID || len(found.Partitions) < len(t.leaders) {
		return connector.Lost("topic \"%s\" was recreated or replaced", t.name)
	}
	leaders, epochs := make([]int32, len(found.Partitions)), make([]int32, len(found.Partitions))
	for _, p := range found.Partitions {
		if p.Leader < 0 || uint(p.Partition) >= uint(len(leaders)) {
			return fmt.Errorf("partition %d: %w", p.Partition, kerr.LeaderNotAvailable)
		}
		leaders[p.Partition], epochs[p.Partition] = p.Leader, p.LeaderEpoch
	}
	t.id, t.leaders, t.epochs = found.TopicID, leaders, epochs
	return nil
}

func (t *topic) isolation() (int8, kgo.IsolationLevel) {
	if t.committed {
		return 1, kgo.ReadCommitted()
	}
	return 0, kgo.ReadUncommitted()
}

// offsets returns each partition's first offset at or after a time in Unix milliseconds, or -1 if it has none.
func (t *topic) offsets(ctx context.Context, timestamp int64) (map[int32]int64, error) {
	byLeader := map[int32][]kmsg.ListOffsetsRequestTopicPartition{}
	for number, leader := range t.leaders {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp, p.CurrentLeaderEpoch = int32(number), timestamp, t.epochs[number]
		byLeader[leader] = append(byLeader[leader], p)
	}
	offsets := map[int32]int64{}
	for leader, partitions := range byLeader {
		request := kmsg.NewListOffsetsRequest()
		request.IsolationLevel, _ = t.isolation()
		request.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: t.name, Partitions: partitions}}
		response, err := request.RequestWith(ctx, t.Broker(int(leader)))
		if err != nil {
			return nil, err
		}
		for _, found := range response.Topics {
			for _, p := range found.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					return nil, err
				}
				offsets[p.Partition] = p.Offset
			}
		}
	}
	if len(offsets) != len(t.leaders) {
		return nil, errors.New("the broker did not list the offsets of all partitions")
	}
	return offsets, nil
}

// extent returns the partitions with their offsets from a time to the end.
func (t *topic) extent(ctx context.Context, since int64) (partitions []*partition, err error) {
	err = t.call(ctx, func(ctx context.Context) error {
		if err := t.describe(ctx); err != nil {
			return err
		}
		starts, err := t.offsets(ctx, since)
		if err != nil {
			return err
		}
		ends, err := t.offsets(ctx, latest)
		if err != nil {
			return err
		}
		for n := range int32(len(t.leaders)) {
			if starts[n] < 0 {
				starts[n] = ends[n]
			}
			partitions = append(partitions, &partition{number: n, source: fmt.Sprintf("%s/%d", t.name, n), next: starts[n], end: ends[n]})
		}
		return nil
	})
	return partitions, err
}

// fetch reads from the partitions that share the leader of the first one.
func (t *topic) fetch(ctx context.Context, partitions []*partition) error {
	leader, asked := t.leaders[partitions[0].number], map[int32]*partition{}
	wanted := kmsg.FetchRequestTopic{Topic: t.name, TopicID: t.id}
	for _, p := range partitions {
		if t.leaders[p.number] == leader {
			if err := t.checkEpoch(ctx, p); err != nil {
				return err
			}
			part := kmsg.NewFetchRequestTopicPartition()
			part.CurrentLeaderEpoch = t.epochs[p.number]
			part.Partition, part.FetchOffset, part.PartitionMaxBytes = p.number, p.next, cmp.Or(t.partitionBytes, fetchBytes)
			wanted.Partitions, asked[p.number] = append(wanted.Partitions, part), p
		}
	}
	request := kmsg.NewFetchRequest()
	request.ReplicaID, request.SessionEpoch, request.MinBytes, request.MaxBytes, request.MaxWaitMillis = -1, -1, 1, fetchBytes, 500
	request.IsolationLevel, _ = t.isolation()
	request.Topics = []kmsg.FetchRequestTopic{wanted}
	response, err := request.RequestWith(ctx, t.Broker(int(leader)))
	if err != nil {
		return err
	}
	progress := false
	for _, found := range response.Topics {
		for _, data := range found.Partitions {
			if p := asked[data.Partition]; p != nil {
				if err := t.unpack(p, &data); err != nil {
					return err
				}
				progress = progress || p.fetched > p.next
			}
		}
	}
	if err := kerr.ErrorForCode(response.ErrorCode); err != nil || progress {
		return err
	}
	return kerr.OffsetNotAvailable
}

// maxExpansion limits what is decompressed of a partition's fetch, as a multiple of its size. The library limits only single batches.
const maxExpansion = 16

var errEnough = errors.New("enough batches are decompressed")

type boundedDecompressor struct {
	kgo.Decompressor
	left int
}

func (d *boundedDecompressor) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	if d.left <= 0 {
		return nil, errEnough
	}
	out, err := d.Decompressor.Decompress(src, codec)
	d.left -= len(out)
	return out, err
}

func (t *topic) unpack(p *partition, data *kmsg.FetchResponseTopicPartition) error {
	options := kgo.ProcessFetchPartitionOpts{Topic: t.name, Partition: p.number, Offset: p.next}
	_, options.IsolationLevel = t.isolation()
	bounded := &boundedDecompressor{t.OptValue(kgo.WithDecompressor).(kgo.Decompressor), maxExpansion * int(cmp.Or(t.partitionBytes, fetchBytes))}
	result, next := kgo.ProcessFetchPartition(options, data, bounded, nil)
	if errors.Is(result.Err, errEnough) { // the rest is fetched again
		result.Err = nil
	}
	if errors.Is(result.Err, kerr.OffsetOutOfRange) {
		return p.lost()
	}
	if result.Err == nil {
		p.records, p.fetched = result.Records, next
		if n := len(p.records); n > 0 {
			p.last = epochEnd{p.records[n-1].LeaderEpoch, p.records[n-1].Offset + 1}
		}
	}
	return result.Err
}
