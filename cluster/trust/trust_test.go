package trust

import (
	"bytes"
	"crypto/x509"
	"errors"
	"math/rand/v2"
	"testing"
	"time"
)

func authority(t testing.TB, seed byte) *Authority {
	a, err := New(rand.NewChaCha8([32]byte{seed}))
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func leaf(t *testing.T, a *Authority, id uint64) *x509.Certificate {
	issued, err := a.Issue(id, rand.NewChaCha8([32]byte{9}))
	if err != nil {
		t.Fatal(err)
	}
	c, err := x509.ParseCertificate(issued.Certificate[0])
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestMember(t *testing.T) {
	ours, theirs := authority(t, 1), authority(t, 2)
	text, _ := ours.PEM()
	again, err := Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	if id, err := ours.Fingerprint().Member([]*x509.Certificate{leaf(t, again, 7), ours.cert}); id != 7 || err != nil {
		t.Errorf("member 7 is %d: %v", id, err)
	}
	for name, chain := range map[string][]*x509.Certificate{
		"none":                         nil,
		"without its authority":        {leaf(t, ours, 7)},
		"of another cluster":           {leaf(t, theirs, 7), theirs.cert},
		"beside the cluster's own":     {leaf(t, theirs, 7), ours.cert},
		"the authority's, as a member": {ours.cert, ours.cert},
	} {
		if _, err := ours.Fingerprint().Member(chain); !errors.Is(err, ErrStranger) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestToken(t *testing.T) {
	a, until := authority(t, 1), time.Unix(1e9, 0)
	token := a.Token(until)
	if f, err := FingerprintOf(token + "\n"); f != a.Fingerprint() || err != nil || a.Check(token, until) != nil {
		t.Errorf("a good token is refused: %v", err)
	}
	if a.Check(token, until.Add(time.Second)) == nil {
		t.Error("a token outlives its time")
	}
	if authority(t, 2).Check(token, until) == nil {
		t.Error("a token is good for another cluster")
	}
}

// FuzzToken: nothing lets a node in but what the authority has made.
func FuzzToken(f *testing.F) {
	a, until := authority(f, 1), time.Unix(1e9, 0)
	good := a.Token(until)
	want, _ := readToken(good)
	f.Add(good)
	for i := 0; i < len(good); i += 7 {
		f.Add(good[:i])
		f.Add(good[:i] + "_" + good[i+1:])
	}
	f.Fuzz(func(t *testing.T, token string) {
		data, _ := readToken(token)
		if err := a.Check(token, until); (err == nil) != bytes.Equal(data, want) {
			t.Errorf("%q: %v", token, err)
		}
	})
}
