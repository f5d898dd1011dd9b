package kvtest

import (
	"bytes"
	"fmt"
	"sync"

	"datapunk/kv"
)

// scanParts tests parallel scans. It splits a span with View.Parts, reads the parts concurrently, and checks that
// together they yield the span's rows in order. A store may decline to split. A transaction that has written may share
// its view among goroutines only if it promises to write nothing more, and the parts must then include its own rows.
func scanParts(f *fixture) {
	var pairs []string
	for i := range 1000 {
		pairs = append(pairs, fmt.Sprintf("key%05d", i*i), fmt.Sprint(i))
	}
	f.write(pairs...)
	s := f.session()
	tx := f.begin(s)
	view := f.view(tx)
	span := kv.Span{Start: k("key"), End: k("kez")}
	parts, err := view.Parts(span, 7)
	f.check(err)
	if parts != nil && view.Shared(false) {
		f.partsAre(view, span, parts, len(pairs)/2)
	}
	if parts, err := view.Parts(kv.Span{Start: k("none"), End: k("nope")}, 7); err != nil || parts != nil {
		f.Fatalf("parts of nothing: %v, %v", parts, err)
	}
	view.Close()
	f.put(tx, "key1", "own")
	tx.NextCommand()
	view = f.view(tx)
	if view.Shared(false) {
		f.Fatalf("a transaction that may write again shares what it has written")
	}
	parts, err = view.Parts(span, 7)
	if f.check(err); parts != nil && view.Shared(true) {
		f.partsAre(view, span, parts, len(pairs)/2+1)
	}
	view.Close()
	tx.Rollback()
}

func (f *fixture) partsAre(view kv.View, span kv.Span, parts []kv.Span, rows int) {
	if !bytes.Equal(parts[0].Start, span.Start) || !bytes.Equal(parts[len(parts)-1].End, span.End) {
		f.Fatalf("the parts are %q, the span %q", parts, span)
	}
	keys := make([][][]byte, len(parts))
	var readers sync.WaitGroup
	for i, p := range parts {
		if i > 0 && !bytes.Equal(p.Start, parts[i-1].End) {
			f.Fatalf("a gap between parts %d and %d", i-1, i)
		}
		readers.Go(func() {
			scan := view.Scan(p, kv.ScanOptions{})
			defer scan.Close()
			var batch kv.Batch
			for scan.Next(f.ctx, &batch, 10) == nil && batch.Len() > 0 {
				for r := range batch.Len() {
					keys[i] = append(keys[i], bytes.Clone(batch.Key(r)))
				}
			}
		})
	}
	readers.Wait()
	var last []byte
	found := 0
	for _, part := range keys {
		for _, key := range part {
			if found++; bytes.Compare(last, key) >= 0 {
				f.Fatalf("%q comes after %q", key, last)
			}
			last = key
		}
	}
	if found != rows {
		f.Fatalf("%d rows in parts, want %d", found, rows)
	}
}
