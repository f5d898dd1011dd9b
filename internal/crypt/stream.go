package crypt

import (
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"math"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
)

// HeaderBytes precede the contents of an encrypted file. Each half begins with: magic · ID of the data key · salt · CRC-32.
const HeaderBytes = 4096

const (
	fileMagic   = "dpcrypt1"
	labelBytes  = len(fileMagic) + idBytes + saltBytes
	bufferBytes = 256 << 10
)

var (
	errUnknownDataKey = errors.New("the file's data key is not in " + KeyringFile)
	errOverwrite      = errors.New("an encrypted file cannot be overwritten")

	buffers = sync.Pool{New: func() any { return new([bufferBytes]byte) }}
)

// Raw is a file as it is on disk.
type Raw interface {
	io.ReaderAt
	io.WriterAt
}

// Stream reads and writes the contents of an encrypted file. It allows one writer and concurrent readers.
type Stream struct {
	// Rewindable allows a write before the end, which invalidates all that follows it. Only this Stream can read the file from
	// then until Settle. Otherwise writes must ascend, and a failed one may be repeated only with the same bytes (C2).
	Rewindable bool

	keys    *Keyring
	raw     Raw
	dataKey string
	extents atomic.Pointer[[]extent]
	used    int64 // the end of the keystream that has been used
}

// extent is a part of a file with one key. It reaches to the next.
type extent struct {
	start int64
	block cipher.Block
}

func fileCipher(data key, label []byte) cipher.Block {
	return must(aes.NewCipher(data.derive("file", label)))
}

// newStream returns a stream with a new file key, and the header that it needs.
func (k *Keyring) newStream(raw Raw) (*Stream, []byte) {
	data := k.state.Load().dataKey()
	label := slices.Concat([]byte(fileMagic), data.fingerprint(), random(saltBytes))
	s, header := &Stream{keys: k, raw: raw}, make([]byte, HeaderBytes)
	s.extents.Store(&[]extent{{0, fileCipher(data, label)}})
	copy(header, binary.BigEndian.AppendUint32(label, crc32.ChecksumIEEE(label)))
	copy(header[HeaderBytes/2:], header)
	return s, header
}

// NewStream gives a file a new key. What the file had before reads as random bytes.
func (k *Keyring) NewStream(raw Raw) (*Stream, error) {
	s, header := k.newStream(raw)
	_, err := raw.WriteAt(header, 0)
	return s, err
}

// OpenStream returns a read-only stream, or nil if the file is not encrypted. It reads the header from start.
func (k *Keyring) OpenStream(raw Raw, start io.ReaderAt) (*Stream, error) {
	var record [labelBytes + 4]byte
	for _, at := range []int64{0, HeaderBytes / 2} {
		n, err := start.ReadAt(record[:], at)
		if err != nil && err != io.EOF {
			return nil, err
		}
		label := record[:labelBytes]
		if n < len(record) || string(label[:len(fileMagic)]) != fileMagic || crc32.ChecksumIEEE(label) != binary.BigEndian.Uint32(record[labelBytes:]) {
			continue
		}
		id := hex.EncodeToString(label[len(fileMagic):][:idBytes])
		if data, ok := k.data.Load(id); ok {
			s := &Stream{keys: k, raw: raw, dataKey: id, used: math.MaxInt64}
			s.extents.Store(&[]extent{{0, fileCipher(data.(key), label)}})
			return s, nil
		} else if at == 0 { // further on it may be a user's value in an unencrypted file
			return nil, fmt.Errorf("%w: %s", errUnknownDataKey, id)
		}
	}
	return nil, nil
}

// xor encrypts or decrypts the bytes at an offset.
func (s *Stream) xor(dst, src []byte, offset int64) {
	extents := *s.extents.Load()
	for len(src) > 0 {
		next, n := sort.Search(len(extents), func(i int) bool { return extents[i].start > offset }), int64(len(src))
		if next < len(extents) {
			n = min(n, extents[next].start-offset)
		}
		var counter [aes.BlockSize]byte
		binary.BigEndian.PutUint64(counter[8:], uint64(offset/aes.BlockSize))
		ctr := cipher.NewCTR(extents[next-1].block, counter[:])
		ctr.XORKeyStream(counter[:], counter[:offset%aes.BlockSize]) // skips to the offset
		ctr.XORKeyStream(dst[:n], src[:n])
		dst, src, offset = dst[n:], src[n:], offset+n
	}
}

// ReadAt implements io.ReaderAt.
func (s *Stream) ReadAt(p []byte, offset int64) (int, error) {
	if offset < 0 {
		return 0, fs.ErrInvalid
	}
	n, err := s.raw.ReadAt(p, HeaderBytes+offset)
	s.xor(p[:n], p[:n], offset)
	return n, err
}

// WriteAt implements io.WriterAt.
func (s *Stream) WriteAt(p []byte, offset int64) (n int, err error) {
	if offset < s.used {
		if !s.Rewindable {
			return 0, errOverwrite
		}
		kept := slices.DeleteFunc(slices.Clone(*s.extents.Load()), func(e extent) bool { return e.start > offset })
		s.extents.Store(new(append(kept, extent{offset, must(aes.NewCipher(random(keyBytes)))})))
	}
	buffer := buffers.Get().(*[bufferBytes]byte)
	defer buffers.Put(buffer)
	for n < len(p) && err == nil {
		size, at := min(len(p)-n, bufferBytes), offset+int64(n)
		s.xor(buffer[:size], p[n:n+size], at)
		size, err = s.raw.WriteAt(buffer[:size], HeaderBytes+at)
		n += size
	}
	if err == nil || s.Rewindable {
		s.used = offset + int64(len(p))
	}
	return n, err
}

// Settle ends Rewindable. If the file was rewound, it is encrypted again in place with one new key, which is not atomic.
func (s *Stream) Settle() error {
	if !s.Rewindable {
		return nil
	}
	if s.Rewindable = false; len(*s.extents.Load()) == 1 {
		return nil
	}
	next, header := s.keys.newStream(s.raw)
	if _, err := io.Copy(io.NewOffsetWriter(next, 0), io.NewSectionReader(s, 0, s.used)); err != nil {
		return err
	}
	s.extents.Store(next.extents.Load())
	_, err := s.raw.WriteAt(header, 0)
	return err
}
