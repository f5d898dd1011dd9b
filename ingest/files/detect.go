package files

import (
	"bytes"
	"encoding/json"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"

	"datapunk/ingest/format"
	"datapunk/ingest/format/bom"
	"datapunk/internal/pgerr"
)

// signatures are the first bytes of the binary formats.
var signatures = []struct{ magic, format string }{{"PAR1\x15", "parquet"}, {"ARROW1\x00", "arrow"}, {"\xff\xff\xff\xff", "arrow"},
	{"Obj\x01", "avro"}, {"PK\x03\x04", "xlsx"}, {"\xd0\xcf\x11\xe0", "xlsx"}}

var extensions = map[string]string{"csv": "csv", "tsv": "csv", "tab": "csv", "psv": "csv", "json": "json", "jsonl": "json", "ndjson": "json",
	"parquet": "parquet", "pq": "parquet", "arrow": "arrow", "arrows": "arrow", "feather": "arrow", "ipc": "arrow",
	"avro": "avro", "xlsx": "xlsx"}

var markup = regexp.MustCompile(`(?i)^\s*<(!doctype html|html[\s>]|\?xml\s)`)

// Detect returns the name of a file's format, for which there is a function read_NAME. It goes by the file's signature, then by its
// extension, then by its first lines.
func Detect(store Store, name string) (string, error) {
	f, err := store.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	return detect(f)
}

func detect(f *format.File) (string, error) {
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
	if head = bom.Decode(head); markup.Match(head) {
		return "", f.Errorf(pgerr.BadCopyFileFormat, "it is an HTML or XML document, not a table").
			WithHint("A download may have returned a web page instead of the file. To read it anyway, specify the format.")
	}
	if named := ByExtension(f.Name); named != "" {
		return named, nil
	}
	if looksLikeJSON(head) {
		return "json", nil
	}
	return "csv", nil
}

// ByExtension returns the format that a file's name suggests, or "".
func ByExtension(name string) string { return extensions[extension(name)] }

// extension returns the last of a name's extensions that is a format's.
func extension(name string) string {
	for _, word := range slices.Backward(strings.Split(strings.ToLower(path.Base(Redacted(name))), ".")[1:]) {
		if extensions[word] != "" {
			return word
		}
	}
	return ""
}

// CopyToOptions returns the options with which COPY TO writes what a file's name suggests.
func CopyToOptions(name string) (format.Options, error) {
	o := format.Options{"format": ByExtension(name)}
	switch extension(name) {
	case "":
		return nil, pgerr.New(pgerr.InvalidParameterValue, "the format cannot be derived from the name of the file").
			WithHint("Specify it, or end the name with .csv, .tsv, .ndjson, .parquet, .arrow, .avro or .xlsx.")
	case "csv":
		o["header"] = "true"
	case "tsv", "tab":
		o["header"], o["delimiter"] = "true", "\t"
	case "psv":
		o["header"], o["delimiter"] = "true", "|"
	case "arrows":
		o["stream"] = "true"
	}
	return o, nil
}

// looksLikeJSON reports whether a text starts with an object or an array, or most of its lines are objects.
func looksLikeJSON(head []byte) bool {
	head = bytes.ReplaceAll(head, []byte{0}, nil) // the option encoding may name UTF-16
	start := bytes.Join(bytes.Fields(head), nil)
	return slices.ContainsFunc([]string{`{"`, "{}", "[{", "[]"}, func(s string) bool { return bytes.HasPrefix(start, []byte(s)) }) ||
		bytes.HasPrefix(start, []byte("[")) && isJSONPrefix(head) ||
		2*bytes.Count(head, []byte("\n{\"")) > bytes.Count(bytes.TrimSpace(head), []byte("\n"))
}

// isJSONPrefix reports whether a text is a series of JSON values, of which the last may be incomplete.
func isJSONPrefix(text []byte) bool {
	for d := json.NewDecoder(bytes.NewReader(text)); ; {
		if err := d.Decode(new(json.RawMessage)); err != nil {
			return err == io.EOF || err == io.ErrUnexpectedEOF
		}
	}
}

// detected is the format "auto", which detects that of each file.
type detected struct{}

func (detected) Options() (all []string) {
	for _, f := range Formats {
		if f != (detected{}) {
			all = append(all, f.Options()...)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (detected) Open(f *format.File, r *format.Request) (format.Table, error) {
	name, err := detect(f)
	if err == nil {
		err = r.Options.Check("format "+name, Formats[name].Options())
	}
	if err != nil {
		return nil, err
	}
	return Formats[name].Open(f, r)
}
