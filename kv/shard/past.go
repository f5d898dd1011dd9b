package shard

import (
	"context"

	"datapunk/kv"
	"datapunk/kv/shard/placement"
)

// PlacementIn reads the map that a view has.
func PlacementIn(ctx context.Context, view kv.View) (*placement.Map, error) {
	m := (*placement.Map)(nil).With()
	return m, eachRow(ctx, view.Scan(kv.PlacementStorage.Span(), kv.ScanOptions{}), applyTo(m))
}

func applyTo(m *placement.Map) func(key, value []byte) error {
	return func(key, value []byte) error {
		edit, err := placement.Decode(key, value)
		if err == nil {
			m.Apply(edit)
		}
		return err
	}
}

// loadPast gives a transaction that reads the past the map of then. A placed storage that has been dropped since would look empty.
func (t *Txn) loadPast(ctx context.Context) error {
	if t.viewed || t.Options().Past == 0 {
		return nil
	}
	view, err := t.Txn.View(ctx)
	if err != nil {
		return err
	}
	defer view.Close()
	m, err := PlacementIn(ctx, view)
	if err == nil && !m.Empty() {
		t.past = m
	}
	return err
}
