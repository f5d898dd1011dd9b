package pipeline

import (
	"fmt"
	"hash/crc32"
	"io"
	"os"

	"datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/internal/platform"
)

// identityOf returns what a local file keeps when it is renamed, or "". The device is left out, since its number may change at a reboot.
func identityOf(f *format.File) string {
	if local, ok := f.ReaderAt.(*os.File); ok && files.Scheme(f.Name) == "" {
		if info, err := local.Stat(); err == nil {
			return fmt.Sprint(platform.Inode(info), platform.Birth(local))
		}
	}
	return ""
}

// fingerprint identifies content by its size and a checksum of its first and last sampleBytes.
type fingerprint struct {
	Size int64 `json:"size"`
	Sum  int64 `json:"sum"`
}

const sampleBytes = 64 << 10

// fingerprintOf returns the fingerprint of the first bytes of some content.
func fingerprintOf(in io.Reader, size int64) (_ fingerprint, err error) {
	buffer := make([]byte, min(size, 2*sampleBytes))
	head := buffer[:min(size, sampleBytes)]
	if _, err = io.ReadFull(in, head); err != nil || size <= sampleBytes {
		return fingerprint{size, int64(crc32.ChecksumIEEE(head))}, err
	}
	gap := size - int64(len(buffer))
	if seeker, ok := in.(io.Seeker); ok {
		_, err = seeker.Seek(gap, io.SeekCurrent)
	} else {
		_, err = io.CopyN(io.Discard, in, gap)
	}
	if err == nil {
		_, err = io.ReadFull(in, buffer[sampleBytes:])
	}
	return fingerprint{size, int64(crc32.Update(crc32.ChecksumIEEE(head), crc32.IEEETable, buffer[len(buffer)-sampleBytes:]))}, err
}

func rawBytes(f *format.File) io.Reader { return io.NewSectionReader(f, 0, f.Size) }

// matches reports whether some content begins with the fingerprinted bytes. It returns io.EOF if it is shorter.
func (p fingerprint) matches(in io.Reader) (bool, error) {
	now, err := fingerprintOf(in, p.Size)
	if err == io.ErrUnexpectedEOF {
		err = io.EOF
	}
	return err == nil && now == p, err
}

// verify returns errFileChanged unless a file begins with the fingerprinted bytes.
func (p fingerprint) verify(f *format.File) error {
	same, err := p.matches(rawBytes(f))
	if err == io.EOF || err == nil && !same {
		return errFileChanged
	}
	return err
}

// matchesContent is matches for a file, either as it is or decompressed.
func (p fingerprint) matchesContent(f *format.File) (bool, error) {
	if same, err := p.matches(rawBytes(f)); same || !f.Packed() {
		return same, err
	}
	in, err := f.Stream()
	if err != nil {
		return false, err
	}
	defer in.Close()
	return p.matches(in)
}

// headBytes is the length of the start by which the copies of a file are found.
const headBytes = 4 << 10

func headOf(f *format.File) []byte { return startOf(f, headBytes) }

// startOf returns the start of a file's decompressed content. The load reports if it cannot be decompressed.
func startOf(f *format.File, size int64) []byte {
	in, err := f.Stream()
	if err != nil {
		return nil
	}
	defer in.Close()
	head, _ := io.ReadAll(io.LimitReader(in, size))
	return head
}
