package offline

import (
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"datapunk/kv"
	"datapunk/server/cluster/member"
	"datapunk/server/config"
)

// CheckOtherFiles verifies the files of a data directory that are not the store's.
func CheckOtherFiles(data string) ([]*kv.CorruptionError, error) {
	found, err := member.CheckFiles(data)
	if damage := CheckCertificate(data); damage != nil {
		found = append(found, damage)
	}
	if _, err := config.ReadFile(filepath.Join(data, config.AutoFile)); err != nil && !errors.Is(err, os.ErrNotExist) {
		found = append(found, &kv.CorruptionError{File: config.AutoFile, Offset: -1, Reason: err.Error()})
	}
	return found, err
}

// CheckCertificate returns the damage of the server certificate and its key, or nil.
func CheckCertificate(data string) *kv.CorruptionError {
	const certificate, key = "server.crt", "server.key"
	if _, err := os.Stat(filepath.Join(data, certificate)); err != nil {
		return nil // the next start creates one
	}
	_, err := tls.LoadX509KeyPair(filepath.Join(data, certificate), filepath.Join(data, key))
	if err == nil || errors.Is(err, os.ErrPermission) {
		return nil
	}
	return &kv.CorruptionError{File: certificate, Offset: -1,
		Reason: fmt.Sprintf("it is no valid pair with %s (%v); remove both to get a new self-signed certificate", key, err)}
}
