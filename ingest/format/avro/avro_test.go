package avro

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"datapunk/ingest/format"
	"datapunk/ingest/format/decode"
	"datapunk/ingest/format/formattest"
	"datapunk/types"
	"datapunk/types/vector"
)

// container returns a file with one record.
func container(schema, record string) []byte {
	sync := strings.Repeat("s", syncSize)
	b := appendBytes(appendBytes([]byte(magic+"\x02"), []byte("avro.schema")), []byte(schema))
	return append(appendBytes(append(b, "\x00"+sync+"\x02"...), []byte(record)), sync...)
}

var cases = []struct{ schema, record, want string }{
	{`{"type":"array","items":["null","int"]}`, "\x03\x06\x02\x01\x00\x00", "value:integer[]\n{-1,NULL}"},
	{`{"type":"map","values":["string","long"]}`, "\x04\x02a\x00\x02x\x02b\x02\x04\x00", `{"a": "x", "b": 2}`},
	{`{"type":"record","name":"n.L","fields":[{"name":"next","type":["null","L"]}]}`, "\x02\x00", "next:jsonb\n{\"next\": null}"},
	{`{"type":"record","name":"L","fields":[{"name":"next","type":"L"}]}`, "", "nested too deeply"},
	{`{"type":"enum","name":"E","symbols":["A","B"]}`, "\x02", "\nB"},
	{`{"type":"fixed","name":"F","size":1,"logicalType":"decimal","precision":2,"scale":1}`, "\xf1", "-1.5"},
	{`{"type":"long","logicalType":"local-timestamp-millis"}`, "\x01", "1969-12-31 23:59:59.999"},
	{`"string"`, "\x08a", "ends within a record"},
	{`"int"`, "\x02\x02", "after its last record"},
}

func TestValues(t *testing.T) {
	for _, c := range cases {
		if got := formattest.Text(Format{}, container(c.schema, c.record), formattest.Request()); !strings.HasSuffix(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.schema, got, c.want)
		}
	}
}

func TestElementsWithoutBytesAreLimited(t *testing.T) {
	nulls := parseSchema([]byte(`{"type":"array","items":"null"}`))
	skipThree := func(seen, depth int) error {
		d := decoder{data: []byte("\x06\x00"), parts: seen}
		return decode.Catch(func() { d.skip(nulls, depth) })
	}
	if err := skipThree(maxParts-4, 1); err != nil {
		t.Errorf("at the limit: %v", err)
	}
	if err := skipThree(maxParts-3, 1); err == nil || !strings.Contains(err.Error(), "too many elements") {
		t.Errorf("beyond the limit: %v", err)
	}
	if err := skipThree(maxParts, 0); err != nil {
		t.Errorf("in the next value: %v", err)
	}
}

func TestWrite(t *testing.T) {
	values := vector.New(types.Text, 2)
	values.SetString(0, "a")
	values.SetNull(1)
	for codec := range codecs {
		var file bytes.Buffer
		w, err := Format{}.Write(&file, []format.Column{{Name: "v", Type: types.Text}}, formattest.Request("compression", codec))
		if err != nil {
			t.Fatal(err)
		}
		err = errors.Join(w.Write(&vector.Batch{Cols: []*vector.Vector{values}, N: 2}), w.Close())
		if got := formattest.Text(Format{}, file.Bytes(), formattest.Request()); got != "v:text\na\nNULL" || err != nil {
			t.Errorf("%q: got %q, %v", codec, got, err)
		}
	}
}

func FuzzRead(f *testing.F) {
	for _, c := range cases {
		f.Add(container(c.schema, c.record))
	}
	formattest.Fuzz(f, Format{})
}
