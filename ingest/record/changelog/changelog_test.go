package changelog

import (
	"reflect"
	"testing"

	"datapunk/ingest/record"
)

var tables = []*record.Table{{}, {Index: 1}}

func decode(chunk []byte) (all []record.Record, err error) {
	err = Decode(chunk, tables, func(batch []record.Record) error { all = append(all, batch...); return nil })
	return all, err
}

func FuzzDecode(f *testing.F) {
	r := record.Record{Op: record.Update, Table: tables[1], Unchecked: true, Old: []record.Field{{Name: "a"}},
		Fields: []record.Field{{Name: "a", Text: "\xff", Kind: record.Input}}}
	r.Line = 1
	chunk := Encode([]record.Record{r})
	if got, err := decode(chunk); err != nil || !reflect.DeepEqual(got, []record.Record{r}) {
		f.Fatalf("got %v, %v", got, err)
	}
	for n := range len(chunk) + 1 {
		f.Add(chunk[:n])
	}
	f.Fuzz(func(t *testing.T, chunk []byte) {
		if records, err := decode(chunk); err == nil {
			if again, err := decode(Encode(records)); err != nil || !reflect.DeepEqual(again, records) {
				t.Errorf("%v became %v, %v", records, again, err)
			}
		}
	})
}
