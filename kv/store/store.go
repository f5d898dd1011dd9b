// Package store keeps versioned keys in Pebble, an LSM tree. It defines the key encoding and Pebble's options, writes
// sstables for ingestion (Run), and handles full, failing and corrupt disks.
//
// A key is the caller's bytes and a suffix with the inverted timestamp, so the versions of a key are adjacent, newest
// first. Bloom filters cover the key without its suffix. docs/format/kv.md has the layout.
//
// Invariants:
//
//	S1  Every key given to Pebble comes from AppendBare or AppendVersion.
//	S2  A versioned key is set only once, and removed by SingleDelete or Run.Remove. A Replacement sets it again,
//	    together with a range deletion of the earlier copy.
//	S3  After the first failed sync or commit no call succeeds, and OnFatal has been called once.
//	S4  While the store is in use, data is written by methods of Store, not of Pebble, so that a Replacement learns of it.
package store

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"
	"sync/atomic"

	"datapunk/internal/clock"
	"datapunk/internal/volume"
	"datapunk/kv"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/objstorage"
	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"datapunk/internal/crypt"
)

// Logger receives messages for the server log.
type Logger interface {
	Infof(format string, args ...any)
	Errorf(format string, args ...any)
}

// Options configures a Store.
type Options struct {
	Dir        string
	FS         vfs.FS
	CacheBytes int64 // block cache
	Memtable   uint64
	Logger     Logger
	OnFatal    func(error)
	OnFlush    func(kv.Flush) // called at the start and the end of each flush; it must not call the store
	Scratch    bool           // the directory is a Shadow: nothing is compacted, and no disk space is reserved
}

// Store is a Pebble database in a data directory.
type Store struct {
	*pebble.DB
	dir             string
	format          directoryFormat
	damage          damageList
	jobs            containment
	tiers           Tiers
	fs              *fs
	lock            io.Closer
	cache           *pebble.Cache
	opts            *pebble.Options
	tmp             string
	runs            atomic.Int64
	runKeys         int64 // the keys at which a Run is full
	failure         atomic.Pointer[error]
	readable        atomic.Bool // see AllowReads
	onFatal         func(error)
	log             Logger
	volume          *volume.Volume
	flushes         flushTracker
	sums            sync.Mutex
	checkpointMu    sync.RWMutex // held shared during an ingestion, and exclusively during a checkpoint
	manifestCreated atomic.Bool  // Pebble has created a MANIFEST since the start
	replacements    replacements
}

// Pebble's tuning, and the names of files.
const (
	defaultMemtable  = 32 << 20
	blockBytes       = 8 << 10  // a point read decompresses a whole block; smaller ones slow down scans
	squeezedBytes    = 32 << 10 // the block size of runs that are compressed with zstd
	indexBlockBytes  = 1 << 20  // one level is enough for a full run
	bloomBits        = 10
	l0CompactFiles   = 8
	l0StopFiles      = 1 << 20 // Pebble must never stall under the commit mutex; commits are throttled before that
	stopMemtables    = 6
	targetFileBytes  = 8 << 20
	minFileBytes     = 256 << 10 // on a small volume
	baseLevelFiles   = 8
	maxOpenFiles     = 1000
	compactions      = 2
	runTargetBytes   = 64 << 20
	filesPerCache    = 8   // the block cache's size, relative to the largest output of a compaction
	filtersPerCache  = 200 // the same, relative to the Bloom filter of a Run
	minRunKeys       = 200_000
	runBufferBytes   = 128 << 10
	reserveBytes     = 1 << 20 // a growing file reserves disk space in such steps
	minCacheBytes    = 8 << 20
	cachedMemtables  = 3
	lockFile         = "LOCK"
	rowsDir, logsDir = "rows", "wal"
)

// Open opens or creates a store.
func Open(o Options) (*Store, error) {
	if o.FS == nil {
		o.FS = vfs.Default
	}
	if o.Memtable == 0 {
		o.Memtable = defaultMemtable
	}
	s := &Store{dir: o.Dir, onFatal: o.OnFatal, log: o.Logger, flushes: flushTracker{notify: o.OnFlush}}
	s.damage.clock, s.damage.report = clock.Wall{}, s.report
	lock, err := claimDirectory(o.FS, o.Dir)
	if err != nil {
		return nil, err
	}
	s.lock = lock
	if err := s.open(o); err != nil {
		s.volume.Close()
		return nil, errors.Join(err, lock.Close())
	}
	s.volume.Watch() // only now, since a directory with a reserve file but no FORMAT is refused
	return s, nil
}

// onDisk reports whether a file system is the operating system's, or a wrapper of it.
func onDisk(fs vfs.FS) bool { return vfs.Root(fs) == vfs.Default }

// diskUsage returns the function that measures a directory's volume.
func diskUsage(fs vfs.FS, dir string) func() (free, size int64) {
	return func() (free, size int64) {
		usage, _ := fs.GetDiskUsage(dir) // zero after an error
		return int64(usage.AvailBytes), int64(usage.TotalBytes)
	}
}

// claimDirectory locks a directory, which it creates if it is missing.
func claimDirectory(disk vfs.FS, dir string) (io.Closer, error) {
	if err := makeDir(disk, dir); err != nil {
		return nil, err
	}
	if exists(disk, disk.PathJoin(dir, "PG_VERSION")) {
		return nil, fmt.Errorf("%w: %s", kv.ErrPostgresDirectory, dir)
	}
	return takeLock(disk, dir)
}

func (s *Store) open(o Options) error {
	version, err := checkFormat(o.FS, o.Dir)
	if err != nil {
		return err
	}
	if onDisk(o.FS) && !o.Scratch {
		s.damage.dir = o.Dir
		s.volume = volume.Open(o.Dir, diskUsage(o.FS, o.Dir), s.report)
	}
	o.Memtable = min(o.Memtable, max(uint64(s.volume.Scale(int64(max(o.Memtable, defaultMemtable)))), firstLogBytes))
	fileBytes := max(s.volume.Scale(targetFileBytes), minFileBytes)
	fresh := version == 0
	s.format.version = max(version, baseFormat)
	rows := o.FS.PathJoin(o.Dir, rowsDir)
	logs := o.FS.PathJoin(rows, logsDir)
	for _, dir := range []string{rows, logs} {
		if err := o.FS.MkdirAll(dir, 0o700); err != nil {
			return fmt.Errorf("make %s: %w", dir, err)
		}
	}
	if err := syncDir(o.FS, o.Dir); err != nil {
		return err
	}
	if o.FS, err = s.tiers.open(s, o); err != nil {
		return err
	}
	if mounted := crypt.Of(o.Dir); mounted.Keys() != nil {
		o.FS, s.format.version = &Files{o.FS, mounted}, max(version, FormatEncryption)
	}
	synced, err := s.admit(o.FS, o.Dir, fresh)
	if err != nil {
		return err
	}
	s.tmp = o.FS.PathJoin(o.Dir, "runs")
	_ = o.FS.RemoveAll(s.tmp)
	releaseReserve := func() {
		s.volume.Release()
		s.fs.removeSpares(o.FS) // not through OnDiskFull, which blocks all writes meanwhile
	}
	s.fs = newFS(vfs.OnDiskFull(o.FS, releaseReserve), logs, int64(o.Memtable), s.Fail)
	s.fs.rows, s.fs.damage, s.fs.unavailable, s.fs.volume = rows, &s.damage, s.holdUnavailable, s.volume
	if err := s.fs.synced.open(s.fs.FS, rows, synced); diskFull(err) {
		s.report("could not write %s: %v", syncedFile, err)
	} else if err != nil {
		return fmt.Errorf("write %s: %w", syncedFile, err)
	}
	// Pebble takes the memory for its memtables out of the block cache, so add room for them.
	s.cache = pebble.NewCache(max(o.CacheBytes, minCacheBytes) + cachedMemtables*int64(o.Memtable))
	s.opts = &pebble.Options{
		FS: s.fs,
		// The WAL's path is stored relative to the store, so that the data directory can be moved.
		WALDir:                      pebble.MakeStoreRelativePath(o.FS, logsDir),
		Cache:                       s.cache,
		Comparer:                    Comparer,
		ErrorIfNotExists:            !fresh,
		FormatMajorVersion:          pebble.FormatTableFormatV6,
		MemTableSize:                o.Memtable,
		MemTableStopWritesThreshold: stopMemtables,
		L0CompactionThreshold:       l0CompactFiles,
		L0CompactionFileThreshold:   500,
		L0StopWritesThreshold:       l0StopFiles,
		LBaseMaxBytes:               baseLevelFiles * fileBytes,
		WALMinSyncInterval:          s.fs.delay.interval,
		MaxOpenFiles:                maxOpenFiles,
		DisableAutomaticCompactions: o.Scratch,
		BlockPropertyCollectors:     []func() pebble.BlockPropertyCollector{newCollector},
		Logger:                      fatalLogger{s},
		EventListener:               s.flushes.listener(),
	}
	s.opts.EventListener.ManifestCreated = func(info pebble.ManifestCreateInfo) { s.manifestCreated.Store(info.Err == nil) }
	s.opts.EventListener.TableIngested = s.replacements.ingested
	s.opts.FlushSplitBytes = fileBytes
	for i := range s.opts.Levels {
		l := &s.opts.Levels[i]
		l.BlockSize = blockBytes
		l.IndexBlockSize = indexBlockBytes
		l.FilterPolicy = bloom.FilterPolicy(bloomBits)
		l.Compression = func() *sstable.CompressionProfile { return sstable.FastestCompression }
		l.FilterType = pebble.TableFilter
	}
	// An sstable has a single Bloom filter, which a lookup reads whole. One that does not stay in its shard of the block
	// cache is read and checksummed again for each key. So a small cache limits the size of the files.
	for i := range s.opts.TargetFileSizes {
		s.opts.TargetFileSizes[i] = min(fileBytes<<i, max(fileBytes, o.CacheBytes/filesPerCache))
	}
	s.runKeys = max(o.CacheBytes/filtersPerCache*8/bloomBits, minRunKeys)
	// Turn off the compactions that Pebble triggers by the number of deletions in a block. Garbage collection deletes
	// the version that each update replaces, so half the entries of a busy table are deletions anyway. Only blocks that
	// hold little else are worth a compaction of their own.
	s.opts.Experimental.NumDeletionsThreshold = math.MaxInt
	s.opts.Experimental.SpanPolicyFunc = s.tiers.spanPolicy
	s.containDamage(s.opts)
	s.opts.EnsureDefaults()
	s.fs.start()
	db, err := s.openPebble(rows)
	if err != nil {
		s.fs.stop()
		s.cache.Unref()
		return Wrap("open "+rows, err)
	}
	s.DB = db
	if version < s.format.version {
		if err := writeFormat(o.FS, o.Dir, s.format.version); err != nil {
			return errors.Join(fmt.Errorf("write %s: %w", formatFile, err), s.closeDB())
		}
	}
	return nil
}

func (s *Store) closeDB() error {
	s.fs.halt.Store(true)
	err := s.DB.Close()
	s.fs.stop()
	s.cache.Unref()
	return err
}

// Close closes Pebble and unlocks the directory. After a failure Pebble is left open, since it may be unable to close.
func (s *Store) Close() error {
	s.Stop()
	s.readable.Store(false)
	var freed sync.WaitGroup // removing a large file takes as long as the rest
	freed.Go(s.volume.Close)
	unlock := func() error {
		freed.Wait()
		return s.lock.Close()
	}
	if s.failure.Load() != &errClosing {
		s.fs.stop()
		return errors.Join(s.Failed(), unlock())
	}
	return errors.Join(s.closeDB(), unlock())
}

// Stop makes every later call fail, as the first step of a shutdown. Close must still be called.
func (s *Store) Stop() {
	s.failure.CompareAndSwap(nil, &errClosing)
	s.tiers.stop()
}

// AllowReads lets reads of local files go on after Stop, until Close.
func (s *Store) AllowReads() { s.readable.Store(s.failure.Load() == &errClosing) }

// Unreadable is Failed for a read.
func (s *Store) Unreadable() error {
	if s.failure.Load() == nil || s.readable.Load() {
		return nil
	}
	return s.Failed()
}

var errClosing = errors.New("closed by its owner")

// Room returns an error if the disk has no space for the given number of additional bytes.
func (s *Store) Room(bytes int) error { return s.volume.Room(int64(bytes)) }

// RoomToComplete is like Room, but for a write that can no longer be refused because its commit is already decided. It
// may use more of the disk.
func (s *Store) RoomToComplete(bytes int) error { return s.volume.RoomToComplete(int64(bytes)) }

// RoomToFree is like Room, but for a commit that will free space, such as one that drops a table, and so may be allowed
// on a full disk. See volume.Volume.RoomToFree.
func (s *Store) RoomToFree(charged int, drops bool) error {
	return s.volume.RoomToFree(int64(charged), drops)
}

// LowOnSpace reports whether the disk is so full that large writes are refused.
func (s *Store) LowOnSpace() bool { return s.volume.Low() }

// Spare returns the number of bytes still available to large writes. Unlike Room, it reserves nothing.
func (s *Store) Spare() int64 { return s.volume.Spare() }

// RoomForRun reports whether the disk has ample space to write a full-sized sstable for ingestion (a Run).
func (s *Store) RoomForRun() bool { return s.Spare() >= 2*runTargetBytes }

// Spill creates a temporary file for data that does not fit in memory, such as a sort's. It fails if the disk has no
// room for the expected number of bytes. A restart removes the file.
func (s *Store) Spill(bytes int) (file vfs.File, path string, err error) {
	if err := s.Room(max(bytes, reserveBytes)); err != nil {
		return nil, "", err
	}
	if err := s.fs.MkdirAll(s.tmp, 0o700); err != nil {
		return nil, "", fmt.Errorf("make %s: %w", s.tmp, err)
	}
	path = s.fs.PathJoin(s.tmp, fmt.Sprintf("%d.sort", s.runs.Add(1)))
	file, err = s.fs.FS.Create(path, rewindable)
	return file, path, err
}

// OpenSpill opens a temporary file for reading.
func (s *Store) OpenSpill(path string) (vfs.File, error) {
	return s.fs.Open(path, vfs.SequentialReadsOption)
}

// RemoveSpill removes a temporary file.
func (s *Store) RemoveSpill(path string) { _ = s.fs.Remove(path) }

// report logs a problem that needs an operator's attention.
func (s *Store) report(format string, args ...any) {
	if s.log != nil {
		s.log.Errorf(format, args...)
	}
}

// Fail stops the store after a failed write or sync: no later call succeeds, and OnFatal is called once.
func (s *Store) Fail(err error) {
	if s.failure.CompareAndSwap(nil, &err) {
		if s.log != nil {
			s.log.Errorf("store stopped: %v", err)
		}
		if s.onFatal != nil {
			s.onFatal(err)
		}
	}
}

// Failed returns why the store stopped, or nil.
func (s *Store) Failed() error {
	if p := s.failure.Load(); p != nil {
		return fmt.Errorf("%w: %w", kv.ErrClosed, *p)
	}
	return nil
}

// Syncs returns the number of syncs of the WAL.
func (s *Store) Syncs() int64 { return s.fs.syncs.Load() }

// Wrap converts an error of Pebble to one of package kv.
func Wrap(what string, err error) error {
	if err == nil {
		return nil
	}
	if damage := describe(err, pebble.ExtractDataCorruptionInfo(err)); damage != nil {
		return damage
	}
	if pebble.IsCorruptionError(err) {
		return fmt.Errorf("%s: %w: %w", what, kv.ErrCorrupt, err)
	}
	return fmt.Errorf("%s: %w", what, err)
}

// Pebble's Metrics and EstimateDiskUsage both cache sums in its file metadata without synchronization. The two wrappers
// below serialize them, to avoid that data race.

// Metrics returns Pebble's metrics.
func (s *Store) Metrics() *pebble.Metrics {
	s.sums.Lock()
	defer s.sums.Unlock()
	return s.DB.Metrics()
}

// EstimateDiskUsage estimates the bytes in sstables for a span of encoded keys.
func (s *Store) EstimateDiskUsage(start, end []byte) (uint64, error) {
	s.sums.Lock()
	defer s.sums.Unlock()
	return s.DB.EstimateDiskUsage(start, end)
}

// Behind reports whether compactions or flushes are so far behind that commits should be stalled. It measures the
// memtables in bytes rather than by number, since Pebble starts with small ones and flushes several of them together.
func (s *Store) Behind() bool {
	m := s.Metrics()
	deep := m.Levels[0].Sublevels > 24 || m.Levels[0].TablesCount > 600
	// Stalling does not help if damage or an unavailable tablespace blocks the compaction of level 0. On a full disk it
	// would hold up the commits and the garbage collection that free space.
	return deep && !s.damaged() && !s.LowOnSpace() && s.jobs.held.Load() == 0 || m.MemTable.Size >= (stopMemtables-1)*s.opts.MemTableSize
}

// fatalLogger turns Pebble's fatal errors into a failure of the store.
type fatalLogger struct{ s *Store }

func (l fatalLogger) Infof(string, ...any) {}

func (l fatalLogger) Errorf(format string, args ...any) {
	if l.s.log != nil && l.s.failure.Load() != &errClosing {
		l.s.log.Errorf(format, args...)
	}
}

func (l fatalLogger) Fatalf(format string, args ...any) {
	l.s.Fail(fmt.Errorf(format, args...))
}

// Run is an sstable that is being written for ingestion.
type Run struct {
	s    *Store
	path string
	w    *sstable.Writer
	size int64
	keys int64 // added by Set

	// options and boundary let a Run continue in a new file when its keys enter or leave a storage that is assigned to
	// a tablespace, since no sstable may cross such a boundary.
	options  sstable.WriterOptions
	boundary []byte // the next one, or nil
	earlier  []*Run // finished files
}

// NewRun begins an sstable for ingestion, whose keys must be set in order. A file that overlaps no other is never
// compacted, so it gets its final compression now: a fast one, or the stronger zstd if squeezed is true.
func (s *Store) NewRun(squeezed bool) (*Run, error) {
	options := s.opts.MakeWriterOptions(0, s.DB.TableFormat())
	options.DisableValueBlocks = true // see spanPolicy
	if squeezed {
		options.Compression, options.BlockSize = sstable.BalancedCompression, squeezedBytes
	}
	return s.newRun(options)
}

// transientOptions are for a file that the next compaction will rewrite. Its blocks are row-oriented rather than
// columnar: short entries are written in two thirds of the time, and searched more slowly.
func (s *Store) transientOptions() sstable.WriterOptions {
	options := s.opts.MakeWriterOptions(0, sstable.TableFormatPebblev4)
	options.DisableValueBlocks = true
	return options
}

// NewTransientRun begins an sstable that overlaps others in the store. A compaction will soon rewrite it, so it uses a
// format that is fast to write.
func (s *Store) NewTransientRun() (*Run, error) { return s.newRun(s.transientOptions()) }

// NewDeletionRun begins an sstable that holds only deletions, added by Run.Remove. Ingesting it does not make Pebble
// compact them; the caller requests a compaction when that is worthwhile.
func (s *Store) NewDeletionRun() (*Run, error) {
	options := s.transientOptions()
	options.DeletionSizeRatioThreshold = math.MaxFloat32
	return s.newRun(options)
}

func (s *Store) newRun(options sstable.WriterOptions) (*Run, error) {
	if err := errors.Join(s.Failed(), s.Room(reserveBytes)); err != nil {
		return nil, err
	}
	if err := s.fs.MkdirAll(s.tmp, 0o700); err != nil {
		return nil, fmt.Errorf("make %s: %w", s.tmp, err)
	}
	path := s.fs.PathJoin(s.tmp, fmt.Sprintf("%d.sst", s.runs.Add(1)))
	file, err := s.fs.Create(path, "pebble-ingestion")
	if err != nil {
		return nil, fmt.Errorf("create %s: %w", path, err)
	}
	// Sync in the background while writing, so that Finish need not wait for all of it.
	file = vfs.NewSyncingFile(file, vfs.SyncingFileOptions{BytesPerSync: 1 << 20})
	out := objstorageprovider.NewFileWritable(file)
	w := sstable.NewWriter(bufferedWritable{out, bufio.NewWriterSize(writerOf{out}, runBufferBytes)}, options)
	return &Run{s: s, path: path, w: w, options: options}, nil
}

// bufferedWritable writes many blocks with one system call, where Pebble's own buffer would make one for each.
type bufferedWritable struct {
	objstorage.Writable
	buffer *bufio.Writer
}

func (w bufferedWritable) Write(p []byte) error {
	_, err := w.buffer.Write(p)
	return err
}

func (w bufferedWritable) Finish() error {
	if err := w.buffer.Flush(); err != nil {
		w.Abort()
		return err
	}
	return w.Writable.Finish()
}

// writerOf adapts a Writable to io.Writer.
type writerOf struct{ to objstorage.Writable }

func (w writerOf) Write(p []byte) (int, error) {
	if err := w.to.Write(p); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Set adds one encoded key.
func (r *Run) Set(key, value []byte) error {
	if err := r.splitBefore(key); err != nil {
		return err
	}
	r.keys++
	before := r.size / reserveBytes
	if r.size += int64(len(key) + len(value)); r.size/reserveBytes > before {
		if err := r.s.Room(max(len(value), reserveBytes)); err != nil {
			return err
		}
	}
	return r.w.Set(key, value)
}

// Remove adds the deletion of one encoded key.
func (r *Run) Remove(key []byte) error {
	if err := r.splitBefore(key); err != nil {
		return err
	}
	r.size += int64(len(key))
	return r.w.Delete(key)
}

// Full reports whether the file has reached its target size.
func (r *Run) Full() bool { return r.size >= runTargetBytes || r.keys >= r.s.runKeys }

// Finish writes and syncs the file.
func (r *Run) Finish() error { return Wrap("finish run", r.w.Close()) }

// RunReader reads a finished run that was not ingested.
type RunReader struct {
	r  *sstable.Reader
	it sstable.Iterator
	// Next returns the next key and value, which are valid until the following call.
	Next func() (key, value []byte, ok bool, err error)
}

// Read opens a finished Run that has not been ingested, and whose keys belong to one storage. The reader starts at
// from, a caller's key without a version suffix.
func (r *Run) Read(ctx context.Context, from []byte) (*RunReader, error) {
	file, err := r.s.fs.Open(r.path, vfs.SequentialReadsOption)
	if err != nil {
		return nil, Wrap("read run", err)
	}
	readable, err := sstable.NewSimpleReadable(file)
	if err != nil {
		return nil, errors.Join(Wrap("read run", err), file.Close())
	}
	reader, err := sstable.NewReader(ctx, readable, r.s.opts.MakeReaderOptions())
	if err != nil {
		return nil, Wrap("read run", err)
	}
	it, err := reader.NewIter(sstable.NoTransforms, nil, nil, sstable.AssertNoBlobHandles)
	if err != nil {
		return nil, errors.Join(Wrap("read run", err), reader.Close())
	}
	row, started := it.SeekGE(AppendBare(nil, from), 0), false
	return &RunReader{r: reader, it: it, Next: func() (key, value []byte, ok bool, err error) {
		if started {
			row = it.Next()
		}
		if started = true; row == nil {
			return nil, nil, false, Wrap("read run", it.Error())
		}
		value, _, err = row.Value(nil)
		return row.K.UserKey, value, true, Wrap("read run", err)
	}}, nil
}

// Close closes the file.
func (r *RunReader) Close() error { return errors.Join(r.it.Close(), r.r.Close()) }

// Abandon removes the Run's files instead of ingesting them.
func (r *Run) Abandon() {
	for _, part := range r.earlier {
		_ = r.s.fs.Remove(part.path)
	}
	_ = r.w.Close()
	_ = r.s.fs.Remove(r.path)
}

// IngestRuns ingests finished files atomically. They are durable when it returns.
func (s *Store) IngestRuns(ctx context.Context, runs []*Run) error {
	if len(runs) == 0 {
		return nil
	}
	var paths []string
	var size int64
	for _, r := range runs {
		size += r.size
		for _, part := range append(r.earlier, r) {
			paths = append(paths, part.path)
			s.probe(part)
		}
	}
	s.checkpointMu.RLock()
	defer s.checkpointMu.RUnlock()
	for _, r := range runs {
		for _, part := range append(r.earlier, r) {
			if meta, err := part.w.Metadata(); err == nil && meta.HasPointKeys {
				s.announceRange(meta.SmallestPoint.UserKey, meta.LargestPoint.UserKey)
			}
		}
	}
	// Make sure that the WAL has a record first. A failed ingestion uses up sequence numbers, and checkWALs would take
	// such a gap before the WAL's first record for lost writes.
	if err := s.LogData(nil, pebble.NoSync); err != nil {
		return Wrap("ingest runs", err)
	}
	err := s.DB.Ingest(ctx, paths)
	if Unavailable(err) && size <= maxBatchedRuns {
		err = s.commitRuns(ctx, runs)
	}
	return Wrap("ingest runs", err)
}

// BlockCacheCapacity returns the size of the block cache, which includes the room that memtables take from it.
func (s *Store) BlockCacheCapacity() int64 { return s.cache.MaxSize() }

// Discard releases a batch. After a failure Pebble's WAL writer may still use it, so it is left to Go's garbage
// collector.
func (s *Store) Discard(b *pebble.Batch) {
	if s.Failed() == nil {
		_ = b.Close()
	}
}

// Update applies the batch that fill builds, without a sync and outside any transaction.
func (s *Store) Update(fill func(b *pebble.Batch) error) error {
	if err := s.Failed(); err != nil {
		return err
	}
	b := s.NewBatch()
	defer s.Discard(b)
	if err := fill(b); err != nil {
		return Wrap("write", err)
	}
	if err := s.Apply(b, pebble.NoSync); err != nil {
		s.Fail(fmt.Errorf("apply: %w", err))
	}
	return s.Failed()
}
