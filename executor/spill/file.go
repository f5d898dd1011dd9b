package spill

import (
	"cmp"
	"os"
	"slices"
	"sync"
	"sync/atomic"

	"datapunk/internal/crypt"
	"datapunk/internal/maputil"
	"datapunk/internal/meter"
	"datapunk/internal/wait"
)

// File is a temporary file. It holds a sequence of encoded blocks of rows, which may belong to several Runs.
type File struct {
	space *Space
	meter *Meter // or nil
	f     *crypt.File
	size  int64
	runs  atomic.Int32 // number of runs not yet released
	buf   []byte       // encoding buffer, shared by the file's writers
	large largeValues
}

// Create makes a file; it is removed when all its runs are released.
func (s *Space) Create(k Kind) (*File, error) {
	f, err := s.Files.Directory.create(k)
	if err != nil {
		return nil, err
	}
	file := &File{space: cmp.Or(s.whole, s), meter: s.meter, f: f}
	s = file.space
	s.opened.Lock()
	defer s.opened.Unlock()
	maputil.Put(&s.open, file, true)
	return file, nil
}

// Size is the bytes written.
func (f *File) Size() int64 { return f.size }

// append writes a block at the end of the file, and returns its offset.
func (f *File) append(b []byte) (int64, error) {
	at := f.size
	if err := f.space.Files.take(int64(len(b))); err != nil {
		return 0, err
	}
	f.size += int64(len(b))
	f.space.blocks.Add(1)
	f.space.Count(meter.TempWriteBytes, len(b))
	f.meter.add(0, int64(len(b)))
	defer f.space.Files.Waits.Begin(wait.TempWrite).End()
	_, err := f.f.WriteAt(b, at)
	return at, diskError("write to", "temporary file", err)
}

// buffers pools the buffers into which blocks are read. A File has no read buffer of its own, because several workers
// may read it at once.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

// read calls use with n bytes of the file from the given offset. The bytes are valid only during the call.
func (f *File) read(at int64, n int, use func([]byte) error) error {
	b := buffers.Get().(*[]byte)
	defer buffers.Put(b)
	*b = slices.Grow((*b)[:0], n)[:n]
	if _, err := f.ReadAt(*b, at); err != nil {
		return diskError("read", "temporary file", err)
	}
	return use(*b)
}

// release records that one of the file's runs is no longer needed, and removes the file if that was the last one.
func (f *File) release() {
	if f.runs.Add(-1) <= 0 {
		f.remove()
	}
}

// remove deletes the file. A failure is ignored, since the directory is emptied at the next start.
func (f *File) remove() {
	if f.f == nil {
		return
	}
	name := f.f.Name()
	_ = os.Remove(name)
	_ = f.f.Close()
	f.f = nil
	f.space.Files.used.Add(-f.size)
	if removed := f.space.Files.Removed; removed != nil {
		removed(name, f.size)
	}
	f.space.opened.Lock()
	delete(f.space.open, f)
	f.space.opened.Unlock()
}
