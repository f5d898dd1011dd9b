package vault

import (
	"context"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	siv "github.com/tink-crypto/tink-go/v2/daead/subtle"

	"datapunk/ext"
	"datapunk/ext/secret"
	"datapunk/ingest/format/bom"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
)

const (
	maxKeyText    = 64 << 10
	scriptTimeout = 30 * time.Second
)

// rootKey wraps data keys.
type rootKey struct {
	id string
	*siv.AESSIV
}

// rootKeys are a node's. The first is the current one.
type rootKeys []rootKey

// rootCache keeps the root keys until the configuration is reloaded.
type rootCache struct {
	mu     sync.Mutex
	source string
	keys   rootKeys
}

func checkPath(path string) error {
	if path != "" && !filepath.IsAbs(path) {
		return errors.New("the path must be absolute")
	}
	return nil
}

// loadRoots returns the root keys. With reread it bypasses the cache.
func loadRoots(s ext.Session, reread bool) (rootKeys, error) {
	state, err := s.Host().State(secret.Extension)
	if err != nil {
		return nil, err
	}
	loaded, err := s.System("SELECT pg_conf_load_time()")
	if err != nil {
		return nil, err
	}
	cache, file, script := state.(*rootCache), s.Host().Setting(keyFile), s.Host().Setting(keyScript)
	source := fmt.Sprint(file, loaded, script)
	cache.mu.Lock()
	keys, valid := cache.keys, cache.source == source
	cache.mu.Unlock()
	if valid && !reread {
		return keys, nil
	}
	var text []byte
	switch {
	case (file == "") == (script == ""):
		err = errors.New("exactly one of " + keyFile + " and " + keyScript + " must be set")
	case file != "":
		text, err = readKeyFile(file, s.Host().Setting("data_directory"))
	default:
		text, err = runKeyScript(function.Pinned(s.Context()), script)
	}
	if err == nil {
		keys, err = parseRoots(string(text))
	}
	if err != nil {
		return nil, pgerr.Newf(pgerr.ConfigFileError, "could not load the vault's root key: %v", err)
	}
	cache.mu.Lock()
	defer cache.mu.Unlock()
	cache.keys, cache.source = keys, source
	return keys, nil
}

func readKeyFile(path, dataDirectory string) ([]byte, error) {
	switch info, err := os.Stat(path); {
	case err != nil:
		return nil, err
	case strings.HasPrefix(filepath.Clean(path), filepath.Clean(dataDirectory)+string(filepath.Separator)):
		return nil, errors.New("the key file must be outside the data directory")
	case !info.Mode().IsRegular() || info.Size() > maxKeyText:
		return nil, errors.New("the key file must be a regular file of at most 64 kB")
	case info.Mode()&0o027 != 0:
		return nil, errors.New("the key file must have permissions 0640 or less")
	}
	return os.ReadFile(path)
}

func runKeyScript(ctx context.Context, path string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, scriptTimeout)
	defer cancel()
	var out limitedOutput
	command := exec.CommandContext(ctx, path)
	command.Stdout, command.WaitDelay = &out, time.Second
	err := command.Run()
	return out, err
}

type limitedOutput []byte

func (o *limitedOutput) Write(p []byte) (int, error) {
	if len(*o)+len(p) > maxKeyText {
		return 0, io.ErrShortWrite
	}
	*o = append(*o, p...)
	return len(p), nil
}

// parseRoots reads keys of 64 hexadecimal digits. Its errors quote nothing.
func parseRoots(text string) (keys rootKeys, _ error) {
	for i, field := range strings.Fields(bom.Decode(text)) {
		raw, err := hex.DecodeString(field)
		if err != nil || len(raw) != 32 {
			return nil, fmt.Errorf("key %d does not consist of 64 hexadecimal digits", i+1)
		}
		derived, err := hkdf.Key(sha256.New, raw, nil, "datapunk vault 1", siv.AESSIVKeySize+8)
		if err != nil {
			return nil, err
		}
		cipher, err := siv.NewAESSIV(derived[:siv.AESSIVKeySize])
		if err != nil {
			return nil, err
		}
		keys = append(keys, rootKey{hex.EncodeToString(derived[siv.AESSIVKeySize:]), cipher})
	}
	if keys == nil {
		return nil, errors.New("no key was found")
	}
	return keys, nil
}

// unwrap returns the bytes of a data key.
func (roots rootKeys) unwrap(k *key) ([]byte, error) {
	for _, root := range roots {
		if root.id == k.root {
			raw, err := root.DecryptDeterministically(k.wrapped, []byte(k.id))
			if err != nil {
				return nil, pgerr.Newf(pgerr.DataException, "vault key %s is damaged", k.id)
			}
			return raw, nil
		}
	}
	return nil, pgerr.New(pgerr.ConfigFileError, "wrong root key for the vault").
		WithDetail("The data needs root key %s, and this node's current one is %s.", k.root, roots[0].id).
		WithHint("Add the right key to %s or the output of %s, and reload the configuration.", keyFile, keyScript)
}
