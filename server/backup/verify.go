package backup

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/store"
)

// Verify reads everything that a restore from a target could need. It calls wrong for each problem, and found for each backup
// with the latest time that can be restored from it. That time is zero if the backup itself is damaged.
func (t *Target) Verify(ctx context.Context, found func(m *Manifest, until time.Time), wrong func(error)) error {
	if _, err := t.ownership(ctx); pgerr.Is(err, pgerr.ObjectNotInPrerequisiteState) { // a missing key is no fault of the target
		return err
	}
	inv, err := t.inventory(ctx)
	if err != nil {
		return err
	}
	for _, line := range slices.Sorted(maps.Keys(inv.damaged)) {
		wrong(inv.damaged[line])
	}
	for _, name := range []string{writerName, ownerName} {
		if t.find(ctx, name) == nil {
			if _, err := t.read(ctx, name); err != nil {
				wrong(err)
			}
		}
	}
	v := verifier{Target: t, inv: inv, wrong: wrong, ends: t.survey(ctx, inv.batches, wrong), intact: map[string]bool{}}
	earlier := map[string]*Manifest{} // the last backup so far of each line
	var rival *pgerr.Error
	var covered time.Time
	for _, name := range inv.backups {
		m, err := t.manifest(ctx, name)
		if err != nil {
			wrong(err)
			continue
		}
		until, gap := v.reach(m)
		if covered = later(covered, until); !v.files(ctx, m) {
			until = time.Time{}
		}
		if found(m, until); gap != nil {
			wrong(gap)
		}
		if rival == nil {
			rival = t.rival(m, inv.batches, func(b batch) time.Time { return v.ends[b] }, func(line string) *Manifest { return earlier[line] })
		}
		earlier[m.Line] = m
	}
	if rival != nil {
		wrong(rival)
	}
	if err := t.missingBackup(ctx, inv, covered); err != nil {
		wrong(err)
	}
	return ctx.Err()
}

type verifier struct {
	*Target
	inv    *inventory
	wrong  func(error)
	ends   map[batch]time.Time // the time of the last entry of each intact batch
	intact map[string]bool     // the files that were checked, by a digest of path and chunks
}

// reach returns the last time to which intact batches lead from a backup, and an error if batches are lacking after that.
func (v *verifier) reach(m *Manifest) (until time.Time, gap error) {
	until, end := m.Time, m.From
	for _, b := range v.inv.batches {
		switch last, intact := v.ends[b]; {
		case b.line != m.Line || b.to <= end || !intact:
		case b.from > end:
			return until, v.gap(end, b)
		default:
			until, end = later(until, last), b.to
		}
	}
	if gap = v.missingTail(v.inv, m.Line, end); gap == nil {
		until = later(until, v.inv.markers[m.Line].Through)
	}
	return until, gap
}

// files reports whether all files of a backup are intact.
func (v *verifier) files(ctx context.Context, m *Manifest) bool {
	all := true
	for _, f := range m.Files {
		key := digest([]byte(f.Path + strings.Join(f.Chunks, "")))
		if _, checked := v.intact[key]; !checked {
			v.intact[key] = v.file(ctx, m, f)
		}
		all = all && v.intact[key]
	}
	return all
}

// file checks the store's own checksums within a file, and the checksum of each of its chunks.
func (v *verifier) file(ctx context.Context, m *Manifest, f File) (intact bool) {
	r := &chunkReader{ctx: ctx, target: v.Target, chunks: f.Chunks, sound: map[int]bool{}}
	err := v.checkBlocks(m, f, r)
	intact = true
	for i := range f.Chunks {
		if r.sound[i] {
			continue
		}
		if _, err := r.chunk(i); err != nil {
			intact = false
			v.wrong(pgerr.Of(err).WithDetail("It is a part of %s of %s.", f.Path, m.Name))
		}
	}
	if intact && err != nil {
		v.wrong(err)
	}
	return intact && err == nil
}

// checkBlocks verifies the block checksums of a file of a backup.
func (t *Target) checkBlocks(m *Manifest, f File, content io.ReaderAt) error {
	err := store.VerifyFile(f.Path, content, f.Size)
	if errors.Is(err, kv.ErrCorrupt) {
		return pgerr.Newf(pgerr.DataCorrupted, "%s of %s was made of a damaged file: %v", m.Name, t.Name, err)
	}
	return err
}

// chunkReader reads a file of a backup at random offsets.
type chunkReader struct {
	ctx    context.Context
	target *Target
	chunks []string
	sound  map[int]bool // the chunks that were read without an error
	// cache has the most recently used chunks first. Reads alternate between an sstable's index and its data blocks.
	cache []cachedChunk
}

type cachedChunk struct {
	index int
	data  []byte
}

const cachedChunks = 4

func (r *chunkReader) chunk(index int) (data []byte, err error) {
	if i := slices.IndexFunc(r.cache, func(c cachedChunk) bool { return c.index == index }); i >= 0 {
		data = r.cache[i].data
		r.cache = slices.Delete(r.cache, i, i+1)
	} else if data, err = r.target.read(r.ctx, chunksFolder+"/"+r.chunks[index]); err != nil {
		return nil, err
	}
	r.sound[index] = true
	r.cache = slices.Insert(r.cache[:min(len(r.cache), cachedChunks-1)], 0, cachedChunk{index, data})
	return data, nil
}

func (r *chunkReader) ReadAt(into []byte, offset int64) (n int, err error) {
	for n < len(into) {
		at := offset + int64(n)
		if at < 0 || at/chunkBytes >= int64(len(r.chunks)) {
			return n, io.EOF
		}
		data, err := r.chunk(int(at / chunkBytes))
		if err != nil {
			return n, err
		} else if at%chunkBytes >= int64(len(data)) {
			return n, io.EOF
		}
		n += copy(into[n:], data[at%chunkBytes:])
	}
	return n, nil
}
