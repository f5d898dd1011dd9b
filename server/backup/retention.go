package backup

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"math"
	"slices"
	"strings"
	"time"

	"datapunk/internal/pgerr"
	"datapunk/kv"
)

// CheckRetention refuses a retention period that is a bare number. SQL would read it as seconds, while other tools count
// backups or days.
func CheckRetention(text string) error {
	if strings.Trim(text, "0123456789.+-@ \t\r\n") != "" {
		return nil
	}
	return pgerr.Newf(pgerr.InvalidParameterValue, "keep needs a unit of time: \"%s\"", text).
		WithHint("It is a period such as '7 days', not a number of backups.")
}

// expire removes what is needed only for restores to times before the given one, and returns the number of removed backups.
// Backups of other database systems stay.
func (t *Target) expire(ctx context.Context, system uint64, before time.Time) (removed int, err error) {
	list, err := t.Backups(ctx)
	if isDamage(err) {
		return 0, pgerr.Of(err).WithDetail("The new backup is complete, but nothing was removed.").
			WithHint("Move the damaged file out of the target.")
	} else if err != nil {
		return 0, err
	}
	needed := map[string]bool{}      // has every chunk that a manifest names
	from := map[string]kv.Position{} // the position from which each line is needed
	var expired []string
	superseded := false // a later backup is old enough
	for _, m := range slices.Backward(list) {
		own := m.Owner.System == system || m.Owner.System == 0
		stays := !own || !superseded
		superseded = superseded || own && !m.Time.After(before)
		if _, known := from[m.Line]; !known {
			from[m.Line] = math.MaxUint64
		}
		if stays {
			from[m.Line] = min(from[m.Line], m.From)
		} else {
			expired = append(expired, m.Name)
		}
		for _, f := range m.Files {
			for _, chunk := range f.Chunks {
				name := chunksFolder + "/" + chunk
				needed[name] = needed[name] || stays
			}
		}
	}
	removed = len(expired)
	for line, position := range from {
		if line != "" && position == math.MaxUint64 {
			expired = append(expired, markerPrefix+line)
		}
	}
	for _, name := range slices.Backward(expired) { // markers, then the oldest backups (K1)
		if err := t.remove(ctx, name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return 0, err
		}
	}
	if err := cmp.Or(t.expireChunks(ctx, needed), t.withdrawBroken(ctx, list)); err != nil {
		return removed, err
	}
	return removed, t.expireBatches(ctx, from)
}

// withdrawBroken removes a backup that another node has finished since some were listed, if retention has taken a chunk of it (K9).
func (t *Target) withdrawBroken(ctx context.Context, known []*Manifest) error {
	list, err := t.Backups(ctx)
	for _, m := range list {
		if slices.ContainsFunc(known, func(k *Manifest) bool { return k.Name == m.Name }) {
			continue
		}
		if err := (&copying{target: t, manifest: m}).whole(ctx); isDamage(err) {
			return cmp.Or(t.remove(ctx, m.Name), error(pgerr.Newf(pgerr.ObjectInUse, "retention has removed a part of %s, which another node was making", m.Name).
				WithDetail("That backup was removed. This one is complete.")))
		} else if err != nil {
			return err
		}
	}
	return err
}

// expireChunks removes the chunks that are not needed. One that no manifest named is either left from an interrupted backup
// or somebody else's file, which its checksum tells apart.
func (t *Target) expireChunks(ctx context.Context, needed map[string]bool) error {
	chunks, err := t.names(ctx, chunksFolder)
	for _, name := range chunks {
		stays, named := needed[name]
		if !named {
			_, err := t.read(ctx, name)
			if stays = isDamage(err); !stays && err != nil {
				return err
			}
		}
		if stays {
			continue
		}
		if err := t.remove(ctx, name); err != nil {
			return err
		}
	}
	return err
}
