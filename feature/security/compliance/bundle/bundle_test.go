package bundle

import (
	"bytes"
	"crypto/ed25519"
	"io/fs"
	"testing"
	"time"
)

func TestEveryByteIsSigned(t *testing.T) {
	public, private, _ := ed25519.GenerateKey(nil)
	data, _ := Sign(map[string][]byte{"a.json": []byte("[1]")}, time.Now(), private)
	archive, err := Verify(data, public)
	if err != nil {
		t.Fatal(err)
	}
	if text, err := fs.ReadFile(archive, "a.json"); string(text) != "[1]" {
		t.Fatalf("got %q, %v", text, err)
	}
	for i := range data {
		changed := bytes.Clone(data)
		changed[i] ^= 0x20
		for _, bad := range [][]byte{changed, data[:i], append(bytes.Clone(data), data[i])} {
			if _, err := Verify(bad, public); err == nil {
				t.Errorf("a change at byte %d was accepted", i)
			}
		}
	}
}
