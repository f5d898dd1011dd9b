package backup

import (
	"cmp"
	"context"
	"errors"
	"hash/crc32"
	"io"
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard"
)

// A backup of several Raft groups is an image of the meta group and three more files, which a restore applies in this order.
const (
	metaFile    = "shards/meta"    // the meta group's entries from before the image up to a first cut
	rowsFile    = "shards/rows"    // the rows of placed storages, read after that cut
	changesFile = "shards/changes" // the merged stream from there to Manifest.Cut
)

// backupHold keeps the streams during such a backup.
const backupHold = "backup"

// Attach gives the Keeper the other groups of its store, and the stream that it archives.
func (k *Keeper) Attach(db *shard.DB) {
	k.log = db.OpenCutLog(shard.CutLogOptions{Readers: []string{holdName, backupHold},
		TempFile: k.TempFile,
		Recovery: func() (string, error) {
			state, err := k.Identity()
			return digest(state.Retirements)[:16], err
		}})
	writeRows.Handle(db.Node(), k.writePage)
}

// Routed returns the DB of Attach.
func (k *Keeper) Routed() *shard.DB { return k.log.DB() }

// TempFile returns a file in the scratch directory that vanishes when it is closed.
func (k *Keeper) TempFile() (shard.TempFile, error) { return tempFile(k.Scratch, k.Keys) }

// SpansGroups reports whether a backup needs other Raft groups. It may then wait for the transactions that are writing.
func (k *Keeper) SpansGroups() bool { return k.log != nil && k.log.Spans() }

// keepCuts releases the hold of a backup that a crash has interrupted, and then runs the cut log.
func (k *Keeper) keepCuts(ctx context.Context) {
	if k.busy.TryLock() { // otherwise the running backup does
		_ = k.releaseBackupHold() // the store has failed, and the next leader tries again
		k.busy.Unlock()
	}
	k.log.Run(ctx)
}

func (k *Keeper) releaseBackupHold() error {
	if err := k.DB.Stream().Release(backupHold); !errors.Is(err, kv.ErrNotHeld) {
		return err
	}
	return nil
}

// holdStream takes backupHold at the end of the meta group's stream.
func (c *copying) holdStream(ctx context.Context) (kv.Position, error) {
	stream := c.DB.Stream()
	if err := c.releaseBackupHold(); err != nil {
		return 0, err
	} else if c.manifest.Line == "" {
		return stream.Hold(ctx, backupHold, nil, nil)
	}
	end, _ := stream.Ends()
	_, err := stream.Share(holdName, backupHold, nil) // which need not wait for writers
	return end, cmp.Or(err, stream.Advance(backupHold, end, nil))
}

// groups copies all groups. Since it replays what changes meanwhile, it needs no lasting snapshot or lock.
func (c *copying) groups(ctx context.Context, image string) (err error) {
	if !c.log.DB().Leads() {
		return pgerr.Unsupported("a backup of several Raft groups on a follower").WithHint("Use a session that is not read-only, with datapunk.coordinator=leader.")
	}
	defer func() { err = cmp.Or(err, c.releaseBackupHold()) }()
	from, err := c.holdStream(ctx)
	if err != nil {
		return err
	}
	if err := c.DB.Image(image); err != nil {
		return err
	}
	first, placed, err := c.log.NewCut(ctx)
	if err != nil {
		return err
	}
	if err := c.all(ctx, image); err != nil {
		return err
	}
	if err := c.entries(ctx, metaFile, c.DB.Stream().Read, from, first.Meta()); err != nil {
		return err
	}
	if err := c.rows(ctx, placed); err != nil {
		return err
	}
	last, _, err := c.log.NewCut(ctx)
	if err != nil {
		return err
	}
	m := c.manifest
	m.Version, m.Cut, m.Time = groupsVersion, mark{last.End, last.XID, last.Micros}, c.Clock.Now().UTC()
	if h, a := archiveHold(c.log); a.Line == m.Line { // in the merged stream
		m.From = min(h.From, last.End)
	}
	return c.entries(ctx, changesFile, c.log.Read, first.End, last.End)
}

type streamReader func(ctx context.Context, from, to kv.Position, fn func(*kv.Entry) error) error

// entries adds a file with a range of a stream.
func (c *copying) entries(ctx context.Context, path string, read streamReader, from, to kv.Position) error {
	w := c.newFile(ctx, path)
	return w.finish(read(ctx, from, to, func(e *kv.Entry) error { return writeEntry(w, e, c.buffer) }))
}

// fileWriter adds a file of entries to a backup. Its chunks vary in size.
type fileWriter struct {
	manifest *Manifest
	add      func(f *File, chunk []byte) error
	file     File
	tail     []byte

	rows    []byte // the steps of the next entry of rowsFile
	storage [kv.StorageLen]byte
}

func (c *copying) newFile(ctx context.Context, path string) *fileWriter {
	return &fileWriter{manifest: c.manifest, file: File{Path: path}, add: func(f *File, chunk []byte) error { return c.addChunk(ctx, f, chunk) }}
}

func (w *fileWriter) Write(data []byte) (int, error) {
	for piece := range slices.Chunk(data, chunkBytes/4) {
		if len(w.tail)+len(piece) > chunkBytes {
			if err := w.endChunk(); err != nil {
				return 0, err
			}
		}
		w.tail = append(w.tail, piece...)
	}
	return len(data), nil
}

func (w *fileWriter) endChunk() error {
	data := w.tail
	if w.tail = data[:0]; len(data) == 0 {
		return nil
	}
	return w.add(&w.file, data)
}

// beginsChunk ends chunks where the keys' hashes say, about every megabyte, so that backups share the chunks of unchanged ranges.
func (w *fileWriter) beginsChunk(key, value []byte) bool {
	const average = 1 << 20
	boundary := int(crc32.ChecksumIEEE(key)%average) < len(key)+len(value) && len(w.rows) > average/8
	return boundary || [kv.StorageLen]byte(key) != w.storage || len(w.rows) > 3*average
}

func (w *fileWriter) addRow(key, value []byte) error {
	if w.beginsChunk(key, value) {
		if err := w.endRows(); err != nil {
			return err
		}
	}
	w.storage, w.rows = [kv.StorageLen]byte(key), kv.AppendStep(w.rows, kv.StepPut, key, value)
	return nil
}

func (w *fileWriter) endRows() error {
	if len(w.rows) > 0 {
		w.tail = appendHead(w.tail, &kv.Entry{End: kv.Position(len(w.rows)) + kv.CommitLen})
	}
	_, err := w.Write(w.rows)
	w.rows = w.rows[:0]
	return cmp.Or(err, w.endChunk())
}

// finish completes the file unless writing it has failed.
func (w *fileWriter) finish(err error) error {
	if err == nil {
		err = w.endRows()
		w.manifest.Files = append(w.manifest.Files, w.file)
	}
	return err
}

// isReplayed reports whether a file is applied to the restored store instead of being unpacked.
func (m *Manifest) isReplayed(f File) bool {
	return m.Version == groupsVersion && slices.Contains([]string{metaFile, rowsFile, changesFile}, f.Path)
}

// restoreGroups brings the image of a meta group, whose last entry ends at a position, to the state of all groups at m.Cut.
func (t *Target) restoreGroups(ctx context.Context, m *Manifest, db kv.DB, imageEnd kv.Position, scratch string, filter *shard.RestoreFilter) error {
	if err := rollbackPrepared(ctx, db); err != nil {
		return err
	}
	err := t.fileEntries(ctx, m, metaFile, scratch, func(e *kv.Entry) error {
		if e.End <= imageEnd {
			return nil
		}
		return db.Stream().Redo(ctx, e)
	})
	if err != nil {
		return err
	}
	if err := cmp.Or(shard.ClearPlaced(ctx, db), filter.Begin(ctx, db)); err != nil {
		return err
	}
	return t.shardEntries(ctx, m, scratch, func(e *kv.Entry) error { return filter.Redo(ctx, db, e) })
}

// shardEntries reads the placed rows of a backup, and then the changes that make them consistent.
func (t *Target) shardEntries(ctx context.Context, m *Manifest, scratch string, fn func(*kv.Entry) error) error {
	if err := t.fileEntries(ctx, m, rowsFile, scratch, fn); err != nil {
		return err
	}
	return t.fileEntries(ctx, m, changesFile, scratch, fn)
}

// requireOneGroup refuses a restored store that lacks the rows of other groups.
func (t *Target) requireOneGroup(ctx context.Context, m *Manifest, db kv.DB) error {
	placed, err := shard.ReadPlacement(ctx, db)
	if err == nil && len(placed.Groups(0)) > 1 {
		return t.damaged(m.Name, "lacks the data groups")
	}
	return err
}

// fileEntries reads what a fileWriter has written.
func (t *Target) fileEntries(ctx context.Context, m *Manifest, path, scratch string, fn func(*kv.Entry) error) error {
	i := slices.IndexFunc(m.Files, func(f File) bool { return f.Path == path })
	if i < 0 {
		return t.damaged(m.Name, "lacks "+path)
	}
	in := entryReader{in: &fileReader{ctx: ctx, target: t, chunks: m.Files[i].Chunks}, target: t, scratch: scratch}
	for left := m.Files[i].Size; left > 0; {
		e, err := in.head()
		if left -= entryHead + e.Size(); err == nil && e.Size() > 0 && left >= 0 {
			err = in.steps(&e, fn)
		} else if err == nil {
			err = io.EOF
		}
		if err == io.EOF || err == io.ErrUnexpectedEOF {
			return t.damaged(m.Name, "has an incomplete "+path)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// fileReader reads chunks in order.
type fileReader struct {
	ctx    context.Context
	target *Target
	chunks []string
	data   []byte
}

func (r *fileReader) Read(into []byte) (n int, err error) {
	for len(r.data) == 0 {
		if len(r.chunks) == 0 {
			return 0, io.EOF
		}
		if r.data, err = r.target.read(r.ctx, chunksFolder+"/"+r.chunks[0]); err != nil {
			return 0, err
		}
		r.chunks = r.chunks[1:]
	}
	n = copy(into, r.data)
	r.data = r.data[n:]
	return n, nil
}
