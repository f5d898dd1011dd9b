package spill

import (
	"datapunk/internal/meter"
	"datapunk/internal/wait"
)

// A File may also hold bytes of any kind, which are read as a whole file: what a client sends that has to be read from its end.

// Write appends bytes (io.Writer).
func (f *File) Write(b []byte) (int, error) {
	_, err := f.append(b)
	return len(b), err
}

// ReadAt is io.ReaderAt's.
func (f *File) ReadAt(b []byte, at int64) (int, error) {
	defer f.space.Files.Waits.Begin(wait.TempRead).End()
	f.space.Count(meter.TempReadBytes, len(b))
	return f.f.ReadAt(b, at)
}

// Close removes the file.
func (f *File) Close() error {
	f.remove()
	return nil
}
