package backup

import (
	"context"
	"errors"
	"slices"
	"time"

	"datapunk/kv"
)

// Exposure is what would be lost with the node, because the archive lacks it.
type Exposure struct {
	Archived       Cursor // what the node has written to the archive
	Commits, Bytes int64
	Oldest         time.Time // of those commits
}

// Exposure measures it now.
func (k *Keeper) Exposure(ctx context.Context) (Exposure, error) {
	for {
		cut, err := k.log.Cut(ctx)
		h, a := archiveHold(k.log)
		x := Exposure{Archived: Cursor{a.Line, a.markAt(h)}}
		if err != nil || a.Line == "" {
			return x, err
		}
		end, cuts := k.log.Since(h.From, cut.End)
		err = k.log.Read(ctx, h.From, end, func(e *kv.Entry) error {
			if e.XID != 0 {
				if x.Commits, x.Bytes = x.Commits+1, x.Bytes+e.Size(); x.Commits == 1 {
					x.Oldest = e.Time
				}
			}
			return nil
		})
		end = max(end, h.From)
		for _, c := range cuts {
			if c.Commits > 0 {
				if x.Commits, x.Bytes = x.Commits+c.Commits, x.Bytes+int64(c.End-end); x.Oldest.IsZero() {
					x.Oldest = time.UnixMicro(c.First)
				}
			}
			end = c.End
		}
		if now, _ := archiveHold(k.log); !errors.Is(err, kv.ErrGone) || now.From == h.From { // otherwise the archiver overtook the read
			return x, err
		}
	}
}

// RestoreSize returns the bytes of the newest readable backup and of the commits that were archived after it.
func (t *Target) RestoreSize(ctx context.Context) (int64, error) {
	inv, err := t.inventory(ctx)
	if err != nil {
		return 0, err
	}
	var m *Manifest
	for _, name := range slices.Backward(inv.backups) {
		if m, err = t.manifest(ctx, name); !isDamage(err) {
			break
		}
	}
	if err != nil {
		return 0, err
	}
	end := m.From
	for _, b := range inv.batches {
		if b.line == m.Line {
			end = max(end, b.to)
		}
	}
	return m.Size() + int64(end-m.From), nil
}
