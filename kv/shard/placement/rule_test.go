package placement

import (
	"bytes"
	"testing"

	"datapunk/kv"
)

// Stored rows depend on these buckets, which follow from docs/format/groups.md.
func TestBucketsAreStable(t *testing.T) {
	for _, c := range []struct {
		field  Field
		column string
		want   Bucket
	}{
		{Field{Form: Integer, Width: 4}, "\x01\x80\x00\x00\x07", 788},
		{Field{Form: Integer, Width: 2, Desc: true}, "\x01\x7f\xf8", 788},
		{Field{Form: Text}, "\x01a\x00\x01", 505},
		{Field{Form: Collated}, "\x01key\x00\x01a\x00\x01", 505},
		{Field{Form: Text}, "\x02", 155},
	} {
		if got := c.field.Bucket([]byte(c.column)); got != c.want {
			t.Errorf("%+v of %q: bucket %d, want %d", c.field, c.column, got, c.want)
		}
	}
}

func FuzzSpanBucket(f *testing.F) {
	f.Add([]byte("\x01a\x00\x01\x01\xff\xff"), []byte("\x01a\x00\x01\x01\xff\xffz"), []byte("\x01a\x00\x01\x02"))
	f.Add([]byte("\x02\x01ab"), []byte("\x02\x01ac"), []byte("\x02\x01acz"))
	rule := Rule{Method: ByColumn, Fields: []Field{{Form: Text}, {Form: Integer, Width: 2}}}
	in := func(key []byte) []byte { return append(kv.StoragePrefix(nil, kv.FirstStorage), key...) }
	f.Fuzz(func(t *testing.T, start, key, end []byte) {
		span, own := rule.SpanBucket(kv.Span{Start: in(start), End: in(end)}), rule.Bucket(in(key))
		if span != AnyBucket && span != own && bytes.Compare(start, key) <= 0 && bytes.Compare(key, end) < 0 {
			t.Errorf("the span has bucket %d, and its key %d", span, own)
		}
	})
}
