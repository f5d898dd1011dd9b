package wire

import (
	"errors"
	"fmt"
	"math"

	"google.golang.org/protobuf/encoding/protowire"
)

// Series is a TimeSeries message.
type Series struct {
	ID      SeriesID
	Name    string
	Labels  []Label // with __name__, and without those that are empty
	Samples []Sample
	// Histograms counts native histograms, which are not decoded.
	Histograms int
	// Invalid says what is wrong with the labels, or is nil.
	Invalid error
}

// Sample is a value at a time in milliseconds since 1970.
type Sample struct {
	Time  int64
	Value float64
}

// Stale reports whether the sample marks the end of its series.
func (s Sample) Stale() bool { return math.Float64bits(s.Value) == 0x7ff0000000000002 }

// ErrMalformed is the error of a body that is no WriteRequest.
var ErrMalformed = errors.New("the body is not a protocol buffer of type prometheus.WriteRequest")

// The tags of the fields that are read, each a number and a wire type.
const (
	requestSeries   = 1<<3 | uint64(protowire.BytesType)
	seriesLabel     = 1<<3 | uint64(protowire.BytesType)
	seriesSample    = 2<<3 | uint64(protowire.BytesType)
	seriesHistogram = 4<<3 | uint64(protowire.BytesType)
	labelName       = 1<<3 | uint64(protowire.BytesType)
	labelValue      = 2<<3 | uint64(protowire.BytesType)
	sampleValue     = 1<<3 | uint64(protowire.Fixed64Type)
	sampleTime      = 2<<3 | uint64(protowire.VarintType)
)

// RemoteWrite parses a WriteRequest, skipping exemplars and metadata. It calls grow before it allocates about so many bytes.
func RemoteWrite(body []byte, grow func(int) error) (list []*Series, err error) {
	err = eachField(body, func(tag uint64, message []byte) error {
		if tag != requestSeries {
			return nil
		} else if err := grow(128 + 16*len(message)); err != nil {
			return err
		}
		s := new(Series)
		err := eachField(message, s.readField)
		if s.ID, s.Invalid = identify(s.Labels); len(s.Labels) == 0 || len(s.Labels) > MaxValues {
			s.Invalid = fmt.Errorf("a series must have between 1 and %d labels", MaxValues)
		}
		list = append(list, s)
		return err
	})
	return list, err
}

func (s *Series) readField(tag uint64, message []byte) (err error) {
	switch tag {
	case seriesLabel:
		var l Label
		if err = eachField(message, l.readField); l.Value != "" {
			s.Labels = append(s.Labels, l)
		}
		if l.Name == "__name__" {
			s.Name = l.Value
		}
	case seriesSample:
		var sample Sample
		err = eachField(message, sample.readField)
		s.Samples = append(s.Samples, sample)
	case seriesHistogram:
		s.Histograms++
	}
	return err
}

func (l *Label) readField(tag uint64, value []byte) error {
	switch tag {
	case labelName:
		l.Name = string(value)
	case labelValue:
		l.Value = string(value)
	}
	return nil
}

func (s *Sample) readField(tag uint64, value []byte) error {
	switch tag {
	case sampleValue:
		bits, _ := protowire.ConsumeFixed64(value)
		s.Value = math.Float64frombits(bits)
	case sampleTime:
		t, _ := protowire.ConsumeVarint(value)
		s.Time = int64(t)
	}
	return nil
}

// eachField passes on the well-formed fields of a message, without length prefixes.
func eachField(message []byte, visit func(tag uint64, value []byte) error) error {
	for len(message) > 0 {
		_, typ, end := protowire.ConsumeField(message)
		if end < 0 {
			return ErrMalformed
		}
		tag, start := protowire.ConsumeVarint(message)
		value := message[start:end]
		if message = message[end:]; typ == protowire.BytesType {
			value, _ = protowire.ConsumeBytes(value)
		}
		if err := visit(tag, value); err != nil {
			return err
		}
	}
	return nil
}
