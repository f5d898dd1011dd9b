package format

import (
	"archive/zip"
	"bufio"
	"compress/bzip2"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"github.com/ulikunitz/xz"

	"datapunk/internal/pgerr"
)

// maxWindow is how much memory a compressed file may ask for: that of zstd --long=27.
const maxWindow = 128 << 20

var compressionMagic = map[string]string{"\x1f\x8b": "gzip", xzMagic: "xz", "\x04\x22\x4d\x18": "lz4", "PK\x03\x04": "zip",
	"\x28\xb5\x2f\xfd": "zstd", "\x50\x2a\x4d\x18": "zstd"} // pzstd begins with a skippable frame

var compressionSuffixes = map[string]string{".gz": "gzip", ".zst": "zstd", ".bz2": "bzip2", ".xz": "xz", ".lz4": "lz4", ".zip": "zip"}

// CompressionOf returns the compression that a file's name suggests, or "".
func CompressionOf(name string) string { return compressionSuffixes[strings.ToLower(path.Ext(name))] }

// Packed reports whether the file can only be read from its beginning, by Stream.
func (f *File) Packed() bool { return f.Generate != nil || f.Compression() != "" }

// Compression returns how the file is compressed as a whole, or "". A workbook does not count as a ZIP archive.
func (f *File) Compression() string {
	var buffer [10]byte
	n, _ := f.ReadAt(buffer[:], 0)
	head := string(buffer[:n])
	if n == len(buffer) && head[:3] == "BZh" && (head[4:] == "1AY&SY" || head[4:] == "\x17rE8P\x90") {
		return "bzip2"
	}
	for magic, name := range compressionMagic {
		if strings.HasPrefix(head, magic) && (name != "zip" || !f.isWorkbook()) {
			return name
		}
	}
	return ""
}

func (f *File) isWorkbook() bool {
	archive, err := f.Archive()
	return err == nil && slices.ContainsFunc(archive.File, func(m *zip.File) bool { return strings.EqualFold(m.Name, "[Content_Types].xml") })
}

// Archive reads the directory of a ZIP file.
func (f *File) Archive() (*zip.Reader, error) {
	const maxDirectory = 8 << 20
	in := &budgetedReader{f, maxDirectory}
	archive, err := zip.NewReader(in, f.Size)
	if in.left = -1; err != nil {
		return nil, f.Broken(err)
	}
	return archive, nil
}

// budgetedReader fails after a number of bytes, unless that is negative.
type budgetedReader struct {
	file *File
	left int
}

func (r *budgetedReader) ReadAt(p []byte, at int64) (int, error) {
	if r.left >= 0 {
		if len(p) > r.left {
			return 0, r.file.Errorf(pgerr.ProgramLimitExceeded, "the ZIP archive has too many files")
		}
		r.left -= len(p)
	}
	return r.file.ReadAt(p, at)
}

// Stream returns the decompressed content of the file.
func (f *File) Stream() (out io.ReadCloser, err error) {
	if f.Generate != nil {
		return f.Generate()
	}
	in := io.NewSectionReader(f, 0, f.Size)
	switch name := f.Compression(); name {
	case "":
		return io.NopCloser(in), nil
	case "zip":
		out, err = f.onlyMember()
	default:
		out, err = Decompress(bufio.NewReaderSize(in, 64<<10), name)
	}
	if err != nil {
		return nil, f.Broken(err)
	}
	return unpacked{out, f}, nil
}

func (f *File) onlyMember() (io.ReadCloser, error) {
	archive, err := f.Archive()
	if err != nil {
		return nil, err
	}
	members := slices.DeleteFunc(archive.File, func(m *zip.File) bool {
		return m.FileInfo().IsDir() || strings.HasPrefix(m.Name, "__MACOSX/") || path.Base(m.Name) == ".DS_Store"
	})
	switch {
	case len(members) > 1 && members[0].Name == "mimetype":
		return nil, f.Errorf(pgerr.FeatureNotSupported, "OpenDocument files are not supported").WithHint("Save the sheet as xlsx or CSV.")
	case len(members) != 1:
		return nil, f.Errorf(pgerr.FeatureNotSupported, "the ZIP archive has %d files instead of one", len(members)).WithHint("Unpack it.")
	case members[0].Flags&1 != 0:
		return nil, f.Errorf(pgerr.FeatureNotSupported, "encrypted ZIP archives are not supported")
	}
	return members[0].Open()
}

// Decompress reads a stream in gzip, zstd, bzip2, xz or lz4.
func Decompress(in io.Reader, name string) (io.ReadCloser, error) {
	switch name {
	case "gzip":
		return gzip.NewReader(in)
	case "bzip2":
		return io.NopCloser(bzip2.NewReader(in)), nil
	case "xz":
		return io.NopCloser(&xzReader{in: countingReader{Reader: bufio.NewReader(in)}}), nil
	case "lz4":
		return io.NopCloser(lz4.NewReader(in)), nil
	case "zstd":
		d, err := zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxWindow))
		if err != nil {
			return nil, err
		}
		return d.IOReadCloser(), nil
	}
	return nil, pgerr.Unsupported("compression %s", name)
}

type writeCloser struct {
	io.Writer
	io.Closer
}

// Compress returns a writer that compresses as a file's name suggests. Closing it leaves out open.
func Compress(out io.Writer, filename string) (io.WriteCloser, error) {
	switch CompressionOf(filename) {
	case "gzip":
		return gzip.NewWriter(out), nil
	case "zstd":
		return zstd.NewWriter(out, zstd.WithEncoderConcurrency(1))
	case "xz":
		return xz.NewWriter(out)
	case "lz4":
		return lz4.NewWriter(out), nil
	case "zip":
		archive := zip.NewWriter(out)
		member, err := archive.Create(strings.TrimSuffix(path.Base(filename), path.Ext(filename)))
		return writeCloser{member, archive}, err
	case "bzip2":
		return nil, pgerr.Unsupported("writing bzip2")
	}
	return writeCloser{out, io.NopCloser(nil)}, nil
}
