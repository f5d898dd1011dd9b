package tier

import (
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"datapunk/internal/evict"
)

const (
	chunkBytes   = 1 << 20 // the unit of downloads and of eviction
	pageBytes    = 8 << 10 // the unit of checksums
	memoryChunks = 8
)

// cache keeps chunks of S3 objects in local files, with LRU eviction. Its index and checksums are only in memory, so a
// corrupt file counts as a miss, and the cache is empty after a restart.
type cache struct {
	dir          string
	room         func(bytes int) error
	files        atomic.Int64 // counter for file names
	hits, misses atomic.Int64

	mu     sync.Mutex
	chunks *evict.Cache[chunkKey, *chunk]
	// downloads holds the downloads in progress, so that concurrent misses share one request. It also keeps, in memory,
	// the last few chunks that did not fit on disk.
	downloads []*download
}

// CacheStats describe the disk cache.
type CacheStats struct{ Entries, Bytes, Capacity, Hits, Misses, Evictions int64 }

// CacheStats returns the state of the disk cache.
func (f *FS) CacheStats() CacheStats {
	c := &f.cache
	c.mu.Lock()
	defer c.mu.Unlock()
	return CacheStats{Entries: int64(c.chunks.Len()), Bytes: c.chunks.Size(), Capacity: c.chunks.Options().Capacity,
		Hits: c.hits.Load(), Misses: c.misses.Load(), Evictions: c.chunks.Evictions()}
}

// Cached reports whether all of a file is local or in the disk cache, so that it can be read without a request to S3.
func (f *FS) Cached(path string) bool {
	f.mu.Lock()
	s := f.stubs[path]
	f.mu.Unlock()
	if !IsBucket(s.Location) {
		return true
	}
	f.cache.mu.Lock()
	defer f.cache.mu.Unlock()
	for start := int64(0); start < s.Size; start += chunkBytes {
		_, cached := f.cache.chunks.Peek(chunkKey{s.Object, start})
		if _, local := s.localOffset(start, min(chunkBytes, s.Size-start)); !local && !cached {
			return false
		}
	}
	return true
}

type chunkKey struct {
	object string
	start  int64
}

type chunk struct {
	path string
	size int64
	sums []uint32
}

type download struct {
	key  chunkKey
	once sync.Once
	data []byte
	err  error
}

// read fills p from an offset of the object that stub s names in location l, downloading the chunks that are not
// cached. The range must lie within s.Size.
func (c *cache) read(l *location, s *Stub, p []byte, offset int64) (n int, err error) {
	for n < len(p) {
		at := (offset + int64(n)) % chunkBytes
		key, part := chunkKey{s.Object, offset + int64(n) - at}, p[n:min(len(p), n+int(chunkBytes-at))]
		if k := c.find(key); k != nil && k.read(part, at) {
			c.hits.Add(1)
		} else if data, err := c.fetch(l, key, min(chunkBytes, s.Size-key.start)); err != nil || int(at)+len(part) > len(data) {
			return n, err
		} else {
			copy(part, data[at:])
		}
		n += len(part)
	}
	return n, nil
}

func (c *cache) find(key chunkKey) *chunk {
	c.mu.Lock()
	defer c.mu.Unlock()
	k, _ := c.chunks.Get(key)
	return k
}

// read fills p from the chunk's file, and reports whether the checksums matched.
func (k *chunk) read(p []byte, offset int64) bool {
	file, err := os.Open(k.path)
	if err != nil {
		return false
	}
	defer file.Close()
	first, end := offset/pageBytes, (offset+int64(len(p))+pageBytes-1)/pageBytes
	pages := make([]byte, min(end*pageBytes, k.size)-first*pageBytes)
	if _, err := file.ReadAt(pages, first*pageBytes); err != nil || !slices.Equal(checksums(pages), k.sums[first:end]) {
		return false
	}
	copy(p, pages[offset%pageBytes:])
	return true
}

func checksums(data []byte) (sums []uint32) {
	for page := range slices.Chunk(data, pageBytes) {
		sums = append(sums, crc32.ChecksumIEEE(page))
	}
	return sums
}

func (c *cache) fetch(l *location, key chunkKey, size int64) ([]byte, error) {
	d := c.join(key)
	d.once.Do(func() {
		c.misses.Add(1)
		data := make([]byte, size)
		n, err := l.read(key.object, data, key.start)
		if d.data, d.err = data[:n], err; err != nil || n < len(data) || c.store(key, data) {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.downloads = slices.DeleteFunc(c.downloads, func(other *download) bool { return other == d })
		}
	})
	return d.data, d.err
}

func (c *cache) join(key chunkKey) *download {
	c.mu.Lock()
	defer c.mu.Unlock()
	if i := slices.IndexFunc(c.downloads, func(d *download) bool { return d.key == key }); i >= 0 {
		return c.downloads[i]
	}
	if len(c.downloads) == memoryChunks {
		c.downloads = slices.Delete(c.downloads, 0, 1)
	}
	d := &download{key: key}
	c.downloads = append(c.downloads, d)
	return d
}

// store writes a chunk to the disk cache, and reports whether it succeeded.
func (c *cache) store(key chunkKey, data []byte) bool {
	c.mu.Lock()
	fits := int64(len(data)) <= c.chunks.Options().Capacity
	c.mu.Unlock()
	if !fits || c.room(len(data)) != nil || os.MkdirAll(c.dir, 0o700) != nil {
		return false
	}
	k := &chunk{filepath.Join(c.dir, strconv.FormatInt(c.files.Add(1), 10)), int64(len(data)), checksums(data)}
	if os.WriteFile(k.path, data, 0o600) != nil {
		_ = os.Remove(k.path)
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.chunks.Put(key, k, k.size)
	return true
}

func (c *cache) resize(capacity int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.chunks.Configure(evict.Options{Policy: evict.LRU, Capacity: capacity})
}

// forget removes the chunks of an object that is no longer read.
func (c *cache) forget(s Stub) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for start := int64(0); start < s.Size; start += chunkBytes {
		c.chunks.Delete(chunkKey{s.Object, start})
	}
}
