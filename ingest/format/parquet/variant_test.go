package parquet

import (
	"fmt"
	"testing"

	"datapunk/ingest/format/formattest"
	"datapunk/internal/budget"
	"datapunk/internal/testsize"
)

func variantJSON(metadata, value, typed string) string {
	a := &assembler{memory: &budget.Growth{Stop: formattest.InterruptAfter(20)}}
	text, err := a.decodeVariant(fmt.Appendf(nil, `{"metadata":"\\x%x","value":"\\x%x","typed_value":%s}`, metadata, value, typed), 0, &node{annotated: true})
	if err != nil {
		return err.Error()
	}
	return string(text)
}

const keyA, objectOfArray = "\x01\x01\x00\x01a", "\x02\x01\x00\x00\x09" + "\x03\x02\x00\x02\x04\x0c\xfe\x05x"

func TestVariant(t *testing.T) {
	testsize.Slow(t)
	for _, c := range [][3]string{
		{objectOfArray, `{"b":{"typed_value":[{"typed_value":1}]},"c":{"value":null}}`, `{"a":[-2,"x"],"b":[1]}`},
		{"\x20\x02\x6a\xff\xff\xff", "null", "-1.50"},
		{"\x2c\x01\x00\x00\x00", "null", `"1970-01-02"`},
		{objectOfArray[:8], "null", "a variant ends too early"},
		{"\x04", "1", "a shredded variant has two values"},
	} {
		if got := variantJSON(keyA, c[0], c[1]); got != c[2] {
			t.Errorf("%x: got %s, want %s", c[0], got, c[2])
		}
	}
}

func FuzzVariant(f *testing.F) {
	testsize.Slow(f)
	f.Add(keyA, objectOfArray, `{"b":{"typed_value":[1]}}`)
	f.Fuzz(func(t *testing.T, metadata, value, typed string) {
		formattest.CapMemory(t)
		variantJSON(metadata, value, typed)
	})
}
