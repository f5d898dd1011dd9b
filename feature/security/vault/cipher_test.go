package vault

import (
	"bytes"
	"strings"
	"testing"

	"datapunk/ext"
)

func testKey(t testing.TB) *key {
	roots, err := parseRoots(strings.Repeat("0", 64))
	if err != nil {
		t.Fatal(err)
	}
	return &key{id: secretsKey, cipher: roots[0].AESSIV}
}

// FuzzEnvelope checks that a ciphertext opens, and that none with a changed byte does.
func FuzzEnvelope(f *testing.F) {
	k := testKey(f)
	f.Add([]byte(""), byte(1))
	f.Add([]byte("vault:1:AAAA and more than a block"), byte(32))
	f.Fuzz(func(t *testing.T, plain []byte, flip byte) {
		parseEnvelope(plain)
		sealed, _ := k.seal(nil, deterministic, plain, nil)
		if got, err := k.open(nil, parseEnvelope(sealed), nil); err != nil || !bytes.Equal(got, plain) {
			t.Fatalf("got %q, %v", got, err)
		}
		for i := range sealed {
			changed := bytes.Clone(sealed)
			changed[i] ^= max(flip, 1)
			if e := parseEnvelope(changed); e != nil {
				if _, err := k.open(nil, e, nil); err == nil {
					t.Fatalf("%q opens", changed)
				}
			}
		}
	})
}

func FuzzLabel(f *testing.F) {
	f.Add(`a "b", NONCE c)`)
	f.Fuzz(func(t *testing.T, name string) {
		_, _ = parseRule("x", "ENCRYPT WITH KEY "+name)
		name += "."
		r, err := parseRule("x", "encrypt with key column "+ext.QuoteName(name)+" ASSOCIATED (A, "+ext.QuoteName(name)+") NONCE n")
		if err != nil || r.keyColumn != name || strings.Join(r.associated, " ") != "a "+name+" n" {
			t.Fatalf("got %+v, %v", r, err)
		}
	})
}
