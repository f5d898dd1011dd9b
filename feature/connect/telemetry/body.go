package telemetry

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"io"
	"net/http"
	"strings"

	"github.com/klauspost/compress/snappy"

	"datapunk/internal/budget"
)

// maxBody limits a body after decompression.
const maxBody = 64 << 20

func tooLarge() error {
	return refuse(http.StatusRequestEntityTooLarge, "the uncompressed body exceeds %d bytes", maxBody)
}

// body returns the decompressed body. The protocol has a default encoding.
func (r *request) body(encoding string) ([]byte, error) {
	data, err := readAll(r.Body)
	if err != nil {
		return nil, err
	}
	switch encoding = strings.ToLower(cmp.Or(r.Header.Get("Content-Encoding"), encoding)); encoding {
	case "identity":
	case "gzip":
		data, err = decodeGzip(data)
	case "snappy":
		data, err = decodeSnappy(data)
	default:
		return nil, refuse(http.StatusUnsupportedMediaType, "content encoding %q is not supported", encoding)
	}
	if err != nil && err != tooLarge() && sqlState(err) != "53200" {
		err = refuse(http.StatusBadRequest, "the body is not valid %s: %v", encoding, err)
	}
	return data, err
}

func readAll(source io.Reader) (data []byte, err error) {
	for err == nil {
		if data, err = budget.Grow(data, 32<<10); err != nil {
			return nil, err
		}
		var n int
		n, err = source.Read(data[len(data):cap(data)])
		if data = data[:len(data)+n]; len(data) > maxBody {
			return nil, tooLarge()
		}
	}
	if err != io.EOF {
		return nil, err
	}
	return data, nil
}

func decodeGzip(data []byte) ([]byte, error) {
	reader, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	return readAll(reader)
}

func decodeSnappy(data []byte) ([]byte, error) {
	n, err := snappy.DecodedLen(data)
	if err != nil {
		return nil, err
	} else if n > maxBody {
		return nil, tooLarge()
	}
	memory, err := budget.NewClaim(int64(n))
	if err != nil {
		return nil, err
	}
	defer memory.Release()
	return snappy.Decode(nil, data)
}
