package crypt

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func ok(t *testing.T, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

func source(n int) Source { return Source{Command: fmt.Sprintf("echo %064x", n)} }

func mounted(t *testing.T, n int) (*Keyring, string) {
	k, dir := must(New(t.Context(), source(n), time.Now())), t.TempDir()
	ok(t, os.Mkdir(dir+"/rows", 0o700))
	t.Cleanup(Mount(dir, k).Unmount)
	return k, dir
}

func contents(path string) []byte {
	f := must(Open(path))
	defer f.Close()
	return must(io.ReadAll(f))
}

func TestStreamAgainstModel(t *testing.T) {
	k, dir := mounted(t, 1)
	for seed := range uint64(10) {
		r, file := rand.New(rand.NewPCG(seed, 0)), must(os.Create(dir+"/rows/file"))
		s := must(k.NewStream(file))
		s.Rewindable = true
		var model []byte
		for range 30 {
			if r.IntN(4) == 0 {
				model = model[:r.IntN(len(model)+1)]
			}
			part := random(1 + r.IntN(1<<r.IntN(20)))
			must(s.WriteAt(part, int64(len(model))))
			model = append(model, part...)
			at := r.IntN(len(model))
			got := make([]byte, r.IntN(len(model)-at))
			if must(s.ReadAt(got, int64(at))); !bytes.HasPrefix(model[at:], got) {
				t.Fatalf("seed %d: wrong bytes at %d", seed, at)
			}
		}
		if ok(t, errors.Join(s.Settle(), file.Close())); !bytes.HasPrefix(contents(file.Name()), model) {
			t.Fatalf("seed %d: wrong bytes after Settle", seed)
		}
	}
}

// TestKeystreamIsNotReused writes zeros, whose ciphertext is the keystream.
func TestKeystreamIsNotReused(t *testing.T) {
	k, dir := mounted(t, 1)
	file, zeros, seen := must(os.Create(dir+"/rows/file")), make([]byte, 64), map[string]bool{}
	defer file.Close()
	for range 3 { // as a recycled log
		s := must(k.NewStream(file))
		s.Rewindable = true
		for range 3 {
			must(s.WriteAt(zeros, 0))
			seen[string(must(os.ReadFile(file.Name()))[HeaderBytes:])] = true
		}
		ok(t, s.Settle())
		for _, s := range []*Stream{s, must(k.OpenStream(file, file))} {
			if _, err := s.WriteAt(zeros, 63); err != errOverwrite {
				t.Errorf("overwriting gives %v", err)
			}
		}
	}
	if len(seen) != 9 {
		t.Errorf("9 writes had %d keystreams", len(seen))
	}
}

func TestFlippedBitsAreSurvived(t *testing.T) {
	k, dir := mounted(t, 1)
	f, from := must(Create(dir+"/rows/file", os.O_EXCL)), Source{File: t.TempDir() + "/key"}
	must(f.Write([]byte("value")))
	ok(t, errors.Join(f.Close(), k.Save(dir), os.WriteFile(from.File, fmt.Appendf(nil, "%064x", 1), 0o600)))
	for _, path := range []string{f.Name(), filepath.Join(dir, KeyringFile)} {
		stored := must(os.ReadFile(path))
		for at := 0; at < min(len(stored), 700); at += 7 {
			stored[at] ^= 4
			ok(t, os.WriteFile(path, stored, 0o600))
			stored[at] ^= 4
			if loaded, err := Load(t.Context(), dir, from); loaded.ID() != k.ID() || string(contents(f.Name())) != "value" {
				t.Fatalf("%s at %d: %v", path, at, err)
			}
		}
	}
}

func TestSeal(t *testing.T) {
	k, _ := mounted(t, 1)
	sealed := k.Seal("a", []byte("value"))
	if _, err := k.Unseal("b", sealed); err != ErrAltered || string(must(k.Unseal("a", sealed))) != "value" {
		t.Errorf("another name gives %v", err)
	}
	for at := range sealed {
		changed := bytes.Clone(sealed)
		changed[at]++
		for _, bad := range [][]byte{changed, sealed[:at]} {
			if _, err := k.Unseal("a", bad); err == nil {
				t.Errorf("a change at %d is accepted", at)
			}
		}
	}
}

func TestMounts(t *testing.T) {
	a, first := mounted(t, 1)
	b, second := mounted(t, 2)
	defer Mount(first, nil).Unmount() // a second node that is about to be refused
	for path, want := range map[string]*Keyring{first + "/rows/1.sst": a, second + "/backing/image/stream/7": b,
		second + "/cluster/passing-1/store/rows/wal/1.log": b, first + "x/rows/1.sst": nil, first + "/rows/SYNCED": nil,
		first + "/cluster/authority.key": nil, first + "/exports/2026/rows/a.csv": nil} {
		if got := For(path); got != want {
			t.Errorf("%s has key %q, want %q", path, got.ID(), want.ID())
		}
	}
	if ok(t, os.WriteFile(first+"/rows/key", nil, 0o600)); (Source{File: first + "/rows/key"}).CheckOutside(first) == nil {
		t.Error("a key file in the directory is accepted")
	}
}

// TestConvertResumes interrupts a conversion after each file.
func TestConvertResumes(t *testing.T) {
	k, dir := mounted(t, 1)
	names := []string{"/rows/a", "/rows/b", "/rows/c"}
	for _, name := range names {
		ok(t, errors.Join(os.WriteFile(dir+name, []byte(name), 0o600), os.WriteFile(dir+name+unfinished, []byte("torn"), 0o600)))
	}
	for i := range len(names) + 1 {
		ctx, cancel := context.WithCancel(t.Context())
		err := k.Convert(ctx, dir, func(string) bool { cancel(); return false })
		cancel()
		if k = must(Load(t.Context(), dir, source(1))); k.Status().Converting != (i < len(names)) {
			t.Fatalf("run %d: %v, %+v", i, err, k.Status())
		}
	}
	for _, name := range names {
		if got, files := string(contents(dir+name)), must(k.Count(t.Context(), dir)); got != name || files != (Census{Encrypted: 3}) {
			t.Errorf("%s has %q; %+v", name, got, files)
		}
	}
}

func FuzzKeyFile(f *testing.F) {
	f.Add(random(keyBytes))
	f.Add(random(keyBytes - 1))
	f.Fuzz(func(t *testing.T, master []byte) {
		_, _ = parseKeys(string(master))
		encoded := fmt.Sprintf("%X", master)
		keys, err := parseKeys("\ufeff# comment\r\n\r\n " + encoded + "\r\n" + base64.StdEncoding.EncodeToString(master))
		if (err == nil) != (len(master) == keyBytes) || err == nil && !bytes.Equal(keys[0], keys[1]) ||
			err != nil && len(master) > 4 && strings.Contains(err.Error(), encoded) {
			t.Errorf("%s: %v", encoded, err)
		}
	})
}
