package files

import (
	"bytes"
	"io"
	"net/url"
	"path"
	"slices"
	"strings"
)

// signatures are the first bytes of the binary formats.
var signatures = []struct{ magic, format string }{{"PAR1\x15", "parquet"}, {"ARROW1\x00", "arrow"}, {"\xff\xff\xff\xff", "arrow"}}

var extensions = map[string]string{"csv": "csv", "tsv": "csv", "tab": "csv", "psv": "csv", "json": "json", "jsonl": "json", "ndjson": "json",
	"parquet": "parquet", "pq": "parquet", "arrow": "arrow", "arrows": "arrow", "feather": "arrow", "ipc": "arrow"}

// Detect returns the name of a file's format, for which there is a function read_NAME. It goes by the file's signature, then by its
// extension, then by its first lines.
func Detect(store Store, name string) (string, error) {
	f, err := store.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	in, err := f.Stream()
	if err != nil {
		return "", err
	}
	defer in.Close()
	head, err := io.ReadAll(io.LimitReader(in, 16<<10))
	if err != nil {
		return "", f.Broken(err)
	}
	for _, s := range signatures {
		if bytes.HasPrefix(head, []byte(s.magic)) {
			return s.format, nil
		}
	}
	if named := ByExtension(name); named != "" {
		return named, nil
	}
	if looksLikeJSON(head) {
		return "json", nil
	}
	return "csv", nil
}

// ByExtension returns the format that a file's name suggests, or "".
func ByExtension(name string) string {
	for _, word := range slices.Backward(strings.Split(strings.ToLower(path.Base(Redacted(name))), ".")[1:]) {
		if extensions[word] != "" {
			return extensions[word]
		}
	}
	return ""
}

// looksLikeJSON reports whether a text starts with an object or an array of them, or most of its lines do.
func looksLikeJSON(head []byte) bool {
	head = bytes.TrimLeft(bytes.ReplaceAll(head, []byte{0}, nil), "\ufeff\xff\xfe") // also in UTF-16
	start := bytes.Join(bytes.Fields(head), nil)
	return slices.ContainsFunc([]string{`{"`, "{}", "[{", "[]"}, func(s string) bool { return bytes.HasPrefix(start, []byte(s)) }) ||
		2*bytes.Count(head, []byte("\n{\"")) > bytes.Count(bytes.TrimSpace(head), []byte("\n"))
}

// Redacted returns a file's name without the secrets that a URL may have in its user information and query.
func Redacted(name string) string {
	if u, err := url.Parse(name); err == nil && u.Host != "" {
		return u.Scheme + "://" + u.Host + u.Path
	}
	return name
}
