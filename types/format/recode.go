package format

import (
	"bytes"
	"encoding/binary"

	"datapunk/types"
)

// Text within a binary format is in the client encoding, like all other text on the wire. Only xml declares its own encoding.

// Charset converts between UTF8 and another character set.
type Charset interface {
	Encode(text []byte) ([]byte, error)
	Decode(text []byte) ([]byte, error)
}

// recoded converts the text within a binary value. Elements, fields and bounds are converted by their own types. Malformed
// input is left unchanged, for the parser to reject.
func recoded(t *types.Type, wire []byte, convert func([]byte) ([]byte, error)) ([]byte, error) {
	if t.Form != nil {
		if t.Form.Recode == nil {
			return wire, nil
		}
		return t.Form.Recode(wire, convert)
	}
	switch t.OID {
	case types.OIDText, types.OIDVarchar, types.OIDBPChar, types.OIDName, types.OIDUnknown, types.OIDCstring, types.OIDRefcursor,
		types.OIDPgNodeTree, types.OIDJSON, types.OIDJSONB, types.OIDJsonpath:
		return convert(wire) // the version byte is ASCII
	case types.OIDTsvector:
		return recodedWords(wire, convert, func([]byte) (int, bool) { return 0, true }, placesSize)
	case types.OIDTsquery:
		return recodedWords(wire, convert, queryHead, func([]byte) int { return 0 })
	}
	if t.Kind == types.Enum {
		return convert(wire)
	}
	return wire, nil
}

// recodedWords converts a list of items that follows a count. Each item has a head, optionally followed by a NUL-terminated
// word and a tail.
func recodedWords(wire []byte, convert func([]byte) ([]byte, error), head func([]byte) (size int, word bool), tail func([]byte) int) ([]byte, error) {
	var out []byte
	pass := func(n int) {
		n = min(n, len(wire))
		out, wire = append(out, wire[:n]...), wire[n:]
	}
	for pass(4); len(wire) > 0; {
		size, word := head(wire)
		if pass(size); !word {
			continue
		}
		end := bytes.IndexByte(wire, 0)
		if end < 0 {
			break
		}
		text, err := convert(wire[:end])
		if err != nil {
			return nil, err
		}
		out, wire = append(out, text...), wire[end:]
		pass(1 + tail(wire[1:]))
	}
	return append(out, wire...), nil
}

// placesSize returns the size of a tsvector lexeme's positions, including their count.
func placesSize(wire []byte) int {
	if len(wire) < 2 {
		return 0
	}
	return 2 + 2*int(binary.BigEndian.Uint16(wire))
}

// queryHead returns the header size of a tsquery node, and whether a word follows.
func queryHead(wire []byte) (size int, word bool) {
	const operand, phrase = 1, 4
	switch {
	case wire[0] == operand:
		return 3, true
	case len(wire) > 1 && wire[1] == phrase:
		return 4, false
	}
	return 2, false
}
