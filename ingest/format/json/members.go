package json

import (
	"bytes"

	"datapunk/ingest/format/bom"
	"datapunk/internal/pgerr"
)

// Members calls visit for each member of the one JSON object in data. Names and strings are unescaped, and other values passed as they
// are written.
func Members(data []byte, visit func(name, value []byte, quoted bool)) *pgerr.Error {
	invalid := func(at int) *pgerr.Error {
		return pgerr.Newf(pgerr.InvalidTextRepresentation, "invalid JSON object at \"%s\"", short(bytes.ReplaceAll(data[at:], []byte{0}, []byte("?"))))
	}
	data = bytes.TrimSpace(bom.Decode(data))
	if len(data) == 0 || data[0] != '{' || data[len(data)-1] != '}' {
		return invalid(0)
	}
	at, err := each(data, func(key, value []byte) error {
		name, ok := text(key)
		quoted := value[0] == '"'
		if ok && quoted {
			value, ok = text(value)
		}
		if !ok {
			return invalid(0)
		}
		visit(name, value, quoted)
		return nil
	})
	if err != nil || at >= 0 {
		return invalid(max(at, 0))
	}
	return nil
}
