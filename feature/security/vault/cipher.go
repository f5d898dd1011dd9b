package vault

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"slices"

	"datapunk/ext"
	"datapunk/internal/pgerr"
)

const (
	marker    = "vault:1:"
	idSize    = 16
	nonceSize = 16
	tagSize   = 16
)

// mode is the byte after the key's ID. It is authenticated, so the functions for secrets cannot open the values of columns.
type mode byte

const (
	randomized    mode = 'r'
	deterministic mode = 'd'
	ofSecret      mode = 's' // its nonce is in a column
)

// envelope is a parsed ciphertext.
type envelope struct {
	key          string
	mode         mode
	header, body []byte
}

// parseEnvelope returns nil for a value that is no ciphertext.
func parseEnvelope(value []byte) *envelope {
	encoded, found := bytes.CutPrefix(value, []byte(marker))
	if !found || bytes.ContainsAny(encoded, "\r\n") {
		return nil
	}
	raw, err := base64.StdEncoding.Strict().AppendDecode(nil, encoded)
	size := idSize + 1
	if len(raw) >= size && mode(raw[idSize]) == randomized {
		size += nonceSize
	}
	if err != nil || len(raw) < size+tagSize {
		return nil
	}
	return &envelope{formatUUID(raw), mode(raw[idSize]), raw[:size], raw[size:]}
}

// associatedData encodes values unambiguously.
func associatedData(values ext.Row) (data []byte) {
	for _, value := range values {
		if text, _, ok := ext.TextOf(value); ok {
			data = append(binary.AppendUvarint(data, uint64(len(text))+1), text...)
		} else {
			data = append(data, 0)
		}
	}
	return data
}

func (k *key) seal(s ext.Session, m mode, plain, associated []byte) ([]byte, error) {
	if err := k.unlock(s); err != nil {
		return nil, err
	}
	header := append(parseUUID(k.id), byte(m))
	if m == randomized {
		header = append(header, randomBytes(s, nonceSize)...)
	}
	body, err := k.cipher.EncryptDeterministically(plain, slices.Concat(header, associated))
	return base64.StdEncoding.AppendEncode([]byte(marker), append(header, body...)), err
}

func (k *key) open(s ext.Session, e *envelope, associated []byte) ([]byte, error) {
	if err := k.unlock(s); err != nil {
		return nil, err
	}
	plain, err := k.cipher.DecryptDeterministically(e.body, slices.Concat(e.header, associated))
	if err != nil {
		return nil, invalidCiphertext()
	}
	return plain, nil
}

func invalidCiphertext() error {
	return pgerr.New(pgerr.DataException, "invalid ciphertext").WithDetail("The value was altered, or belongs to another key, mode or row.")
}
