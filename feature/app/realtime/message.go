package realtime

import (
	"encoding/json"
	"errors"
	"unicode/utf8"

	"datapunk/internal/sliceutil"
)

// message is one of the Phoenix protocol. Version 1.0.0 sends it as an object, and 2.0.0 as an array.
type message struct {
	JoinRef json.RawMessage `json:"join_ref"`
	Ref     json.RawMessage `json:"ref"`
	Topic   string          `json:"topic"`
	Event   string          `json:"event"`
	Payload json.RawMessage `json:"payload"`

	binary *binaryBroadcast // replaces Payload
}

// binaryBroadcast is a payload that is not JSON, which only version 2.0.0 can carry.
type binaryBroadcast struct {
	event string
	data  []byte
	meta  json.RawMessage
}

type object = map[string]any

// The first byte of a binary frame, and the encodings of its payload.
const (
	pushKind, broadcastKind   = 3, 4
	rawEncoding, jsonEncoding = 0, 1
)

var errMalformed = errors.New("malformed message")

// toJSON is for values that always have an encoding.
func toJSON(value any) json.RawMessage {
	text, _ := json.Marshal(value)
	return text
}

func (m *message) array() *[5]any { return &[5]any{&m.JoinRef, &m.Ref, &m.Topic, &m.Event, &m.Payload} }

func (m *message) size() int {
	const overhead = 200
	if m.binary != nil {
		return overhead + len(m.binary.data)
	}
	return overhead + len(m.Payload)
}

// decodeText refuses invalid UTF-8, on which the receivers of a broadcast would close their sockets.
func decodeText(frame []byte, arrays bool) (*message, error) {
	m := new(message)
	var into any = m
	if arrays {
		into = m.array()
	}
	if !utf8.Valid(frame) || json.Unmarshal(frame, into) != nil || m.Event == "" || max(len(m.Topic), len(m.Ref), len(m.JoinRef)) > maxName {
		return nil, errMalformed
	}
	return m, nil
}

// decodeBinary reads a broadcast: the kind, five lengths, the encoding, five Latin-1 strings, and the payload.
func decodeBinary(frame []byte) (*message, error) {
	const header = 7
	if len(frame) < header || frame[0] != pushKind {
		return nil, errMalformed
	}
	var parts [5]string // the join's reference, the message's, the topic, the event, and metadata for the server
	rest := frame[header:]
	for i, n := range frame[1:6] {
		if int(n) > len(rest) {
			return nil, errMalformed
		}
		parts[i], rest = fromLatin1(rest[:n]), rest[n:]
	}
	m, err := newBroadcast(parts[2], parts[3], rest, frame[6] == jsonEncoding)
	if err == nil {
		m.JoinRef, m.Ref = toJSON(parts[0]), toJSON(parts[1])
	}
	return m, err
}

// fromLatin1 keeps UTF-8, which clients in other languages send.
func fromLatin1(text []byte) string {
	if utf8.Valid(text) {
		return string(text)
	}
	runes := sliceutil.Map(text, func(c byte) rune { return rune(c) })
	return string(runes)
}

func newBroadcast(topic, event string, payload []byte, isJSON bool) (*message, error) {
	m := &message{Topic: topic, Event: "broadcast"}
	switch {
	case len(topic) > maxName, len(event) > maxName, isJSON && (!json.Valid(payload) || !utf8.Valid(payload)):
		return nil, errMalformed
	case isJSON:
		m.Payload = toJSON(object{"type": "broadcast", "event": event, "payload": json.RawMessage(payload)})
	default:
		m.binary = &binaryBroadcast{event: event, data: payload}
	}
	return m, nil
}

func (m *message) encode(arrays bool) []byte {
	if b := m.binary; b != nil {
		frame := []byte{broadcastKind, byte(len(m.Topic)), byte(len(b.event)), byte(len(b.meta)), rawEncoding}
		return append(append(frame, m.Topic+b.event+string(b.meta)...), b.data...)
	}
	if arrays {
		return toJSON(m.array())
	}
	return toJSON(m)
}
