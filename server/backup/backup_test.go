package backup

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/kv"
	"datapunk/server/node/identity"
)

// tiny is a store of one file, without commits.
type tiny struct{ kv.DB }

type tinyStream struct{ kv.Stream }

func (tiny) Stream() kv.Stream { return tinyStream{} }

func (tiny) Image(dir string) error {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "rows"), []byte("rows"), 0o600)
}

func (tinyStream) Holds() []kv.Hold { return nil }

func (tinyStream) Ends() (written, durable kv.Position) { return 0, 0 }

// forgetful is a shelf that has lost what it was given.
type forgetful struct{ shelf }

func (forgetful) put(context.Context, string, []byte) error { return nil }

// TestChunksVanish: a backup fails whose target has lost a part of it meanwhile.
func TestChunksVanish(t *testing.T) {
	testsize.Slow(t)
	k := &Keeper{DB: tiny{}, Data: t.TempDir(), Scratch: t.TempDir(), Clock: clock.Wall{}}
	k.Identity = func() (identity.State, error) { return identity.State{}, nil }
	if _, err := k.Backup(t.Context(), &Target{Name: "lossy", shelf: forgetful{directory(t.TempDir())}}, 0); !pgerr.Is(err, pgerr.DataCorrupted) {
		t.Errorf("the backup: %v", err)
	}
}

// interrupted is a shelf that runs a function before it stores a manifest.
type interrupted struct {
	shelf
	meanwhile func()
}

func (s interrupted) put(ctx context.Context, name string, data []byte) error {
	if strings.HasPrefix(name, "backups/") {
		s.meanwhile()
	}
	return s.shelf.put(ctx, name, data)
}

func TestRetentionBesideBackup(t *testing.T) {
	testsize.Slow(t)
	k := &Keeper{DB: tiny{}, Data: t.TempDir(), Scratch: t.TempDir(), Clock: clock.Wall{}}
	k.Identity = func() (identity.State, error) { return identity.State{}, nil }
	other := &Target{Name: "shared", shelf: directory(t.TempDir())}
	expire := func() { _ = other.expireChunks(t.Context(), nil) }
	wantNone := func(err error) {
		t.Helper()
		if list, _ := other.Backups(t.Context()); err == nil || len(list) > 0 {
			t.Errorf("%d broken backups are listed: %v", len(list), err)
		}
	}
	_, err := k.Backup(t.Context(), &Target{Name: other.Name, shelf: interrupted{other.shelf, expire}}, 0)
	wantNone(err)
	if _, err := k.Backup(t.Context(), other, 0); err != nil {
		t.Fatal(err)
	}
	expire()
	wantNone(other.withdrawBroken(t.Context(), nil))
}
