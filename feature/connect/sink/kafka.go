package sink

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"datapunk/ext"
	"datapunk/feature/connect/kafka_fdw"
	"datapunk/sql/fdw"
)

// kafkaSink produces with acks=all, partitioned by key as Java's client does.
type kafkaSink struct {
	ctx    context.Context
	client *kafka_fdw.Client
}

const (
	kafkaBatchBytes = 512 << 10 // within a broker's default limit of 1 MB
	maxMessageBytes = 64 << 20
)

func (k *sink) openKafka(ctx context.Context, s ext.Session, u *url.URL) (destination, error) {
	topic := strings.TrimPrefix(u.Path, "/")
	if topic == "" || u.RawQuery != "" || (u.Host == "") == (k.server == "") {
		return nil, invalid("a Kafka sink takes kafka://HOST:PORT/TOPIC, or kafka:///TOPIC and a server")
	}
	if u.Port() == "" {
		u.Host += ":9092"
	}
	server, err := k.foreignServer(s, "kafka_fdw", fdw.Option{Name: "brokers", Value: u.Host})
	if err != nil {
		return nil, err
	}
	client, err := kafka_fdw.NewClient(s.Env(), server, s.User().OID, kgo.DefaultProduceTopic(topic), kgo.AllowAutoTopicCreation(),
		kgo.ProducerBatchMaxBytes(maxMessageBytes), kgo.StopProducerOnDataLossDetected())
	if err != nil {
		return nil, err
	}
	return &batcher{transport: &kafkaSink{ctx, client}, host: s.Host(), maxBytes: kafkaBatchBytes, schemas: k.format == withSchemas, partitioned: true}, nil
}

func (k *kafkaSink) post(batch []*message) error {
	var cause error
	err := k.client.Remote.Call(k.ctx, func(ctx context.Context) error {
		cause = k.produce(ctx, batch)
		return cause
	})
	tooLarge := errors.Is(cause, kerr.MessageTooLarge) || errors.Is(cause, kerr.RecordListTooLarge)
	if tooLarge || errors.Is(cause, kerr.InvalidRecord) {
		return refusal{err, tooLarge}
	}
	return err
}

// produce does not use ProduceSync, which ignores its deadline while an idempotent request is unanswered.
func (k *kafkaSink) produce(ctx context.Context, batch []*message) (first error) {
	results := make([][2]error, len(batch))
	var answered sync.WaitGroup
	for i, m := range batch {
		values := [][]byte{m.value}
		if m.event.op == 'D' && m.key != nil { // a tombstone, for log compaction
			values = append(values, nil)
		}
		for n, value := range values {
			answered.Add(1)
			k.client.Produce(ctx, &kgo.Record{Key: m.key, Value: value, Headers: m.headers()}, func(_ *kgo.Record, err error) {
				results[i][n] = err
				answered.Done()
			})
		}
	}
	if err := k.client.Flush(ctx); err != nil {
		return err
	}
	answered.Wait()
	failed := map[string]bool{} // the later events of such a key are repeated too, to keep their order
	for i, m := range batch {
		if err := cmp.Or(results[i][:]...); err != nil {
			first, failed[string(m.key)] = cmp.Or(first, err), true
		}
		m.acknowledged = !failed[string(m.key)]
	}
	return first
}

// headers link the halves of a key update, as Debezium does.
func (m *message) headers() []kgo.RecordHeader {
	switch {
	case m.otherKey == "":
		return nil
	case m.event.op == 'D':
		return []kgo.RecordHeader{{Key: kafka_fdw.NewKeyHeader, Value: []byte(m.otherKey)}}
	}
	return []kgo.RecordHeader{{Key: kafka_fdw.OldKeyHeader, Value: []byte(m.otherKey)}}
}

func (k *kafkaSink) close() { k.client.Close() }
