// Package backup implements online backups, continuous archiving and point-in-time recovery.
//
// A backup is a checkpoint of the store, whose files are split into chunks that backups share. The archive is the change
// stream, starting before a backup (archive.go). Like a PostgreSQL timeline, a line is one unbroken history in the archive. A
// restore unpacks a backup, and replays the archive up to the recovery target (restore.go). docs/format/backup.md describes the
// format.
//
// Invariants:
//
//	K1  An object is written after everything that it references, and removed before. So whatever is listed is complete.
//	K2  The archiver's hold on the stream advances only past what is stored in the target.
//	K3  A line is the archive of one hold, and has no gap. A restored node starts a new line.
//	K4  Once a line has had a backup, its batches are written only to a target that has a backup.
//	K5  A line is one history. A node that lacks commits of its line starts a new one.
//	K6  Two nodes may still write to a line before one of them notices. A restore replays only the commits that
//	    descend from its backup (history.go).
//	K7  Only the owner of a target, or its successor, writes to it or removes from it (owner.go).
//	K8  A line's end marker never claims more than the line's batches contained (coverage.go).
//	K9  A backup verifies its chunks after it is listed, and retention checks for new backups after it has removed
//	    chunks. So if they race, one of them notices.
package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"datapunk/internal/clock"
	"datapunk/internal/condlock"
	"datapunk/internal/crypt"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/kv/store"
	"datapunk/server/node/identity"
)

// The folders of a target.
const (
	backupsFolder = "backups"
	chunksFolder  = "chunks"
)

// The versions of a manifest.
const (
	version       = 1
	groupsVersion = 2 // of several Raft groups (groups.go)
)

// throttleRatio is the ratio of sleep time to work time by which a backup is throttled while others commit.
const throttleRatio = 5

// busyPollInterval is the interval at which a backup or flush polls for the previous one to finish.
const busyPollInterval = 50 * time.Millisecond

// Manifest describes a backup.
type Manifest struct {
	Name    string    `json:"-"`
	Version int       `json:"version"`
	Time    time.Time `json:"time"` // no commit of the backup is later
	// Line is the line of the archive that continues the backup, or "". The backup has at least the commits before From.
	Line  string      `json:"line,omitempty"`
	From  kv.Position `json:"from,omitempty"`
	Files []File      `json:"files"`
	Added int64       `json:"added"` // bytes that it added to the target
	// Cut is the last entry of the merged stream that a backup of several groups has.
	Cut mark `json:"cut,omitzero"`
	// Owner is the database that made the backup. It is zero in backups of older versions, which did not verify block checksums.
	Owner identity.ID `json:"owner,omitzero"`
	// Key identifies the master key by which its chunks are named. It is empty without encryption.
	Key string `json:"key,omitempty"`
	// Expired is the number of older backups that were removed after this one was made.
	Expired int `json:"-"`
	// Relayed, if not nil, is why the rows of other groups had to pass through this node.
	Relayed error `json:"-"`
}

// File describes one file of a backup.
type File struct {
	Path     string   `json:"path"` // within the data directory
	Size     int64    `json:"size"`
	Modified int64    `json:"modified"` // in ns since 1970
	Chunks   []string `json:"chunks"`
}

// backupName returns the name of a manifest. Names sort chronologically.
func backupName(t time.Time) string {
	return backupsFolder + "/" + t.UTC().Format(nameLayout)
}

const nameLayout = "20060102T150405.000000Z"

// backupTime is the inverse of backupName.
func backupTime(name string) time.Time {
	t, _ := time.Parse(nameLayout, strings.TrimPrefix(name, backupsFolder+"/"))
	return t
}

// Size returns the total size of the files in bytes.
func (m *Manifest) Size() (bytes int64) {
	for _, f := range m.Files {
		bytes += f.Size
	}
	return bytes
}

// Bytes formats a size for display.
func Bytes(n int64) string {
	if n < 10<<20 {
		return fmt.Sprintf("%d kB", (n+1023)>>10)
	}
	return fmt.Sprintf("%d MB", n>>20)
}

// Backups returns the backups of a target, oldest first.
func (t *Target) Backups(ctx context.Context) (list []*Manifest, err error) {
	names, err := t.names(ctx, backupsFolder)
	for _, name := range names {
		m, err := t.manifest(ctx, name)
		if err != nil {
			return nil, err
		}
		list = append(list, m)
	}
	return list, err
}

func (t *Target) manifest(ctx context.Context, name string) (*Manifest, error) {
	text, err := t.read(ctx, name)
	if err != nil {
		return nil, err
	}
	m := &Manifest{Name: name}
	if json.Unmarshal(text, m) != nil || slices.ContainsFunc(m.Files, File.escapesDirectory) || strings.ContainsAny(m.Line, "/.") {
		return nil, t.damaged(name, "is no manifest")
	}
	if m.Version != version && m.Version != groupsVersion {
		return nil, pgerr.Unsupported("format %d of %s", m.Version, name)
	}
	return m, nil
}

// escapesDirectory reports whether a file's path or chunk names could escape their directories.
func (f File) escapesDirectory() bool {
	return !filepath.IsLocal(f.Path) || slices.ContainsFunc(f.Chunks, func(c string) bool { return strings.ContainsAny(c, "/.") })
}

// Keeper takes the backups of one node, and runs its archiver.
type Keeper struct {
	DB      kv.DB
	Data    string // the node's directory
	Scratch string // a directory within Data, emptied at startup
	Clock   clock.Clock
	Entropy io.Reader
	Keys    *crypt.Keyring // nil without encryption
	// Identity returns the database's current identity.
	Identity func() (identity.State, error)
	// Leading fails if another member may have become the leader, and so may have commits that this one lacks.
	Leading func(context.Context) error
	// Refused, if not nil, is called with the owner of a target that this database may not write to.
	Refused func(Owner)
	// Damaged, if not nil, is called with damage that a backup finds in the node's files.
	Damaged func(*kv.CorruptionError)
	// Aside runs work that may outlive its caller. List needs it.
	Aside func(work func())

	log      *shard.CutLog  // the stream that is archived
	busy     condlock.Mutex // held for the duration of a backup
	archival archival
	listing  listing
}

// lock takes a mutex whose holder may wait long for a target, unless the context ends first.
func (k *Keeper) lock(ctx context.Context, m *condlock.Mutex) error {
	for !m.TryLock() {
		if err := clock.Sleep(ctx, k.Clock, busyPollInterval); err != nil {
			return err
		}
	}
	return nil
}

// Backup takes a backup of the node. If keep is positive, it then removes everything that no restore to a time within that
// period needs.
func (k *Keeper) Backup(ctx context.Context, t *Target, keep time.Duration) (*Manifest, error) {
	if err := k.lock(ctx, &k.busy); err != nil {
		return nil, err
	}
	defer k.busy.Unlock()
	if k.log != nil {
		if err := k.log.DB().CheckRestored(); err != nil {
			return nil, err
		}
	}
	owner, err := k.claim(ctx, t)
	if err != nil {
		return nil, err
	}
	m := &Manifest{Version: version, Owner: owner}
	// The same target can be spelled in many ways, so always record the line. A target without its batches restores only the
	// backup.
	if h, a := archiveHold(k.DB.Stream()); a.Line != "" && (a.Based || k.archival.established(a.Line)) {
		m.Line, m.From = a.Line, h.From
	}
	c := copying{Keeper: k, target: t, manifest: m, files: store.NewReader(ctx)}
	m.Key, c.digest = t.digester()
	if _, local := t.shelf.(directory); local && keep > 0 {
		c.reread = map[string]bool{}
	}
	if err := c.node(ctx); err != nil {
		return nil, err
	}
	m.Name = backupName(m.Time)
	if err := c.whole(ctx); err != nil {
		return nil, err
	}
	if _, err := k.claim(ctx, t); err != nil { // a successor may have taken over during the copy
		return nil, err
	}
	if err := t.writeJSON(ctx, m.Name, m); err != nil {
		return nil, err
	}
	if err := c.whole(ctx); err != nil { // another node's retention could not know of the chunks until now (K9)
		return nil, cmp.Or(t.remove(ctx, m.Name), err)
	}
	k.archival.updateHealth(func(h *health) { h.lastBackup = m.Time })
	k.archival.markerDue.Store(true)
	if keep > 0 {
		m.Expired, err = t.expire(ctx, owner.System, m.Time.Add(-keep))
	}
	return m, err
}

// copying is the state of a backup in progress.
type copying struct {
	*Keeper
	target   *Target
	manifest *Manifest
	files    *store.Files    // a backup has the contents of tablespaces, not references to them
	there    map[string]bool // the target's chunks
	before   map[string]File // the files of the last backup
	buffer   []byte
	digest   func([]byte) string
	// reread, if not nil, has the chunks that were read back before being reused. A backup that expires others must not depend
	// on a chunk that has rotted in a directory. An object store checks its own data, and reading from it costs money.
	reread map[string]bool
}

// survey lists the chunks in the target.
func (c *copying) survey(ctx context.Context) error {
	names, err := c.target.names(ctx, chunksFolder)
	c.there = map[string]bool{}
	for _, name := range names {
		c.there[filepath.Base(name)] = true
	}
	return err
}

func (c *copying) missing(chunk string) bool { return !c.there[chunk] }

// needsWrite reports whether a chunk is missing from the target, or found damaged there.
func (c *copying) needsWrite(ctx context.Context, chunk string) bool {
	if c.there[chunk] && c.reread != nil && !c.reread[chunk] {
		rest := c.throttle(ctx)
		_, err := c.target.read(ctx, chunksFolder+"/"+chunk)
		c.there[chunk], c.reread[chunk] = err == nil, true
		_ = rest() // the next call to the target notices a cancellation
	}
	return c.missing(chunk)
}

// whole verifies that the target still has all chunks of the backup. It may have been unmounted meanwhile, for example (K1).
func (c *copying) whole(ctx context.Context) error {
	if err := c.survey(ctx); err != nil {
		return err
	}
	for _, f := range c.manifest.Files {
		if i := slices.IndexFunc(f.Chunks, c.missing); i >= 0 {
			return c.target.damaged(chunksFolder+"/"+f.Chunks[i], "has vanished during the backup")
		}
	}
	return nil
}

// node copies all data, and sets the manifest's time.
func (c *copying) node(ctx context.Context) error {
	image := filepath.Join(c.Scratch, "image")
	defer os.RemoveAll(image)
	if c.SpansGroups() {
		return c.groups(ctx, image)
	}
	if err := c.DB.Image(image); err != nil {
		return err
	}
	if c.manifest.Time = c.Clock.Now().UTC(); !c.SpansGroups() {
		return c.all(ctx, image)
	}
	if err := os.RemoveAll(image); err != nil { // the first table was distributed meanwhile
		return err
	}
	return c.groups(ctx, image)
}

func (c *copying) all(ctx context.Context, image string) error {
	err := c.survey(ctx)
	if err != nil {
		return err
	}
	c.before, c.buffer = map[string]File{}, make([]byte, chunkBytes)
	if names, err := c.target.names(ctx, backupsFolder); err != nil {
		return err
	} else if len(names) > 0 {
		// A damaged manifest only makes this backup slower. Files of a backup without an owner were never verified.
		if last, err := c.target.manifest(ctx, names[len(names)-1]); err == nil && last.Owner == c.manifest.Owner && last.Key == c.manifest.Key {
			for _, f := range last.Files {
				c.before[f.Path] = f
			}
		}
	}
	err = fs.WalkDir(os.DirFS(image), ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		return c.file(ctx, image, path)
	})
	files, folders := configuration(c.Data)
	for _, path := range files {
		if err == nil && !c.has(path) {
			err = c.file(ctx, c.Data, path)
		}
	}
	if err == nil {
		err = c.auditChain(ctx)
	}
	for _, folder := range folders { // a manifest lists only files, and a node cannot start if an included folder is missing
		if path := filepath.Join(folder, ".keep"); !c.has(path) {
			c.manifest.Files = append(c.manifest.Files, File{Path: path})
		}
	}
	return err
}

// auditChain adds the node's audit chain (docs/format/audit.md), which grows meanwhile. The head is copied first, so that the segments
// reach it. If retention removes one of them, they are copied again, with the new one that records the removal. The file
// "restored" tells a restored node that the chain lacks what was recorded later.
func (c *copying) auditChain(ctx context.Context) error {
	const folder = "pg_audit"
	if err := c.file(ctx, c.Data, filepath.Join(folder, "head")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for before := len(c.manifest.Files); ; c.manifest.Files = c.manifest.Files[:before] {
		segments, err := fs.Glob(os.DirFS(c.Data), folder+"/*.log")
		for i := 0; i < len(segments) && err == nil; i++ {
			err = c.file(ctx, c.Data, segments[i])
		}
		if len(segments) > 0 {
			c.manifest.Files = append(c.manifest.Files, File{Path: filepath.Join(folder, "restored")})
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
}

func (c *copying) has(path string) bool {
	return slices.ContainsFunc(c.manifest.Files, func(f File) bool { return f.Path == path })
}

// file adds a file to the backup. The store's data files are immutable, so one that the last backup has is not read again.
func (c *copying) file(ctx context.Context, dir, path string) error {
	in, err := c.files.Open(filepath.Join(dir, path))
	if err != nil {
		return err
	}
	defer in.Close()
	info, err := in.Stat()
	if err != nil {
		return err
	}
	f := File{Path: path, Modified: info.ModTime().UnixNano()}
	if old := c.before[path]; filepath.Ext(path) == ".sst" && old.Size == info.Size() && old.Modified == f.Modified &&
		!slices.ContainsFunc(old.Chunks, func(chunk string) bool { return c.needsWrite(ctx, chunk) }) {
		c.manifest.Files = append(c.manifest.Files, old)
		return nil
	}
	if err := c.verify(ctx, path, in, info.Size()); err != nil {
		return err
	}
	for {
		rest := c.throttle(ctx)
		n, err := io.ReadFull(in, c.buffer)
		if n == 0 && err == io.EOF {
			c.manifest.Files = append(c.manifest.Files, f)
			return nil
		} else if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
			return err
		}
		if err := c.addChunk(ctx, &f, c.buffer[:n]); err != nil {
			return err
		}
		if err := rest(); err != nil {
			return err
		}
	}
}

// addChunk appends to a file, and stores the chunk unless the target has it.
func (c *copying) addChunk(ctx context.Context, f *File, data []byte) error {
	chunk := c.digest(data)
	if c.needsWrite(ctx, chunk) {
		added, err := c.target.write(ctx, chunksFolder+"/"+chunk, data)
		if err != nil {
			return err
		}
		c.there[chunk] = true
		c.manifest.Added += added
	}
	f.Size, f.Chunks = f.Size+int64(len(data)), append(f.Chunks, chunk)
	return nil
}

// verify checks the block checksums of a file before it is copied, so that damage does not displace sound backups.
func (c *copying) verify(ctx context.Context, path string, in io.ReaderAt, size int64) error {
	rest := c.throttle(ctx)
	err := store.VerifyFile(path, in, size)
	if damage, ok := errors.AsType[*kv.CorruptionError](err); ok && c.Damaged != nil {
		c.Damaged(damage)
	}
	if errors.Is(err, kv.ErrCorrupt) {
		return pgerr.Newf(pgerr.DataCorrupted, "cannot back up a damaged file: %v", err).
			WithDetail("No backup was made or removed.").WithHint("datapunk check shows what is damaged.")
	} else if err != nil {
		return err
	}
	return rest()
}

// throttle begins a unit of work. The returned function sleeps in proportion to its duration if others committed meanwhile.
func (c *copying) throttle(ctx context.Context) (rest func() error) {
	began := c.Clock.Now()
	end, _ := c.DB.Stream().Ends()
	return func() error {
		if now, _ := c.DB.Stream().Ends(); now == end {
			return ctx.Err()
		}
		return clock.Sleep(ctx, c.Clock, throttleRatio*c.Clock.Now().Sub(began))
	}
}
