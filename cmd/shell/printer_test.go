package shell

import (
	"bufio"
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

func TestResultsStream(t *testing.T) {
	t.Parallel()
	const rows, size = 100, batchBytes / 40
	for _, format := range Formats {
		var out bytes.Buffer
		p := &printer{w: bufio.NewWriter(&out), style: defaultStyle()}
		p.style.format = format
		p.begin([]column{{name: "name"}})
		for i := range rows {
			if err := p.add([]cell{{text: strings.Repeat("x", size)}}); err != nil || i*size-out.Len() > batchBytes {
				t.Fatalf("%s: %d bytes after %d rows, %v", format, out.Len(), i, err)
			}
		}
		if err := p.end(""); err != nil || bytes.Count(out.Bytes(), []byte("x")) != rows*size {
			t.Errorf("%s: rows are missing: %v", format, err)
		}
		if format == "json" && !json.Valid(out.Bytes()) || !strings.HasPrefix(format, "json") && bytes.Count(out.Bytes(), []byte("name")) != 1 {
			t.Errorf("%s: the batches do not form one result", format)
		}
	}
}
