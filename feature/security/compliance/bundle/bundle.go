// Package bundle writes and verifies signed evidence bundles.
//
// A bundle is a ZIP file. Its comment, and so the file, ends with the hexadecimal Ed25519 signature of all preceding bytes.
package bundle

import (
	"archive/zip"
	"bytes"
	"crypto/ed25519"
	"encoding/hex"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"
)

const (
	marker        = "datapunk evidence 1 ed25519 "
	signatureSize = 2 * ed25519.SignatureSize
)

// Sign returns a bundle of files.
func Sign(files map[string][]byte, at time.Time, key ed25519.PrivateKey) ([]byte, error) {
	var out bytes.Buffer
	archive := zip.NewWriter(&out)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		w, err := archive.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Deflate, Modified: at})
		if err != nil {
			return nil, err
		}
		if _, err := w.Write(files[name]); err != nil {
			return nil, err
		}
	}
	if err := errors.Join(archive.SetComment(marker+strings.Repeat("0", signatureSize)), archive.Close()); err != nil {
		return nil, err
	}
	signed := out.Bytes()[:out.Len()-signatureSize]
	return hex.AppendEncode(signed, ed25519.Sign(key, signed)), nil
}

// Verify checks the signature, and only then parses the bundle.
func Verify(data []byte, key ed25519.PublicKey) (*zip.Reader, error) {
	signed := data[:max(0, len(data)-signatureSize)]
	if !bytes.HasSuffix(signed, []byte(marker)) {
		return nil, errors.New("the file is not a complete evidence bundle")
	}
	text := string(data[len(signed):])
	if signature, err := hex.DecodeString(text); err != nil || text != strings.ToLower(text) || !ed25519.Verify(key, signed, signature) {
		return nil, errors.New("the signature is invalid: the bundle was changed, or signed with another key")
	}
	return zip.NewReader(bytes.NewReader(data), int64(len(data)))
}
