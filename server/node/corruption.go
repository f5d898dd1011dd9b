package node

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"datapunk/kv"
	"datapunk/server/cluster/member"
	"datapunk/server/config"
)

// Damage implements admin.Integrity and member.Store.
func (s *service) Damage() []kv.CorruptionError { return append(s.groupDamage(), s.db.Damage()...) }

// RecordDamage implements member.Store.
func (s *service) RecordDamage(damage *kv.CorruptionError) { s.db.RecordDamage(damage) }

// CheckOnline implements admin.Integrity.
func (s *service) CheckOnline(ctx context.Context, report func(format string, args ...any)) error {
	found, err := s.db.CheckFiles(ctx)
	if err != nil {
		return err
	}
	others, err := checkOtherFiles(s.options.Data)
	if err != nil {
		return err
	}
	for _, damage := range others {
		s.RecordDamage(damage)
	}
	replicas, err := s.checkGroupsOnline(ctx)
	objects := s.engine.Objects()
	for _, damage := range slices.Concat(found, others, replicas) {
		report("%s", objects.Describe(damage))
	}
	if err != nil {
		return err
	}
	return checkTables(ctx, s.engine, true, nil, func(string, float64) {}, report)
}

// checkOtherFiles verifies the files of a data directory that are not the store's.
func checkOtherFiles(data string) ([]*kv.CorruptionError, error) {
	found, err := member.CheckFiles(data)
	if damage := checkCertificate(data); damage != nil {
		found = append(found, damage)
	}
	if _, err := config.ReadFile(filepath.Join(data, config.AutoFile)); err != nil && !errors.Is(err, os.ErrNotExist) {
		found = append(found, &kv.CorruptionError{File: config.AutoFile, Offset: -1, Reason: err.Error()})
	}
	return found, err
}

func checkCertificate(data string) *kv.CorruptionError {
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

// addCorruption adds the row of datapunk.health. It names no table, since every role may read it.
func (h *healthChecks) addCorruption(known []kv.CorruptionError) {
	if len(known) == 0 {
		h.add("corruption", "ok", "none is known")
	} else {
		h.add("corruption", "failing", "%v. The view datapunk.corruption lists all damage, and what to do", &known[0]).
			Remedy = "Follow the advice in datapunk.corruption, then CALL datapunk.check()."
	}
}

// WithRemedy adds the remedy to an error with which damage in the store has kept a node from starting.
func WithRemedy(err error, data string) error {
	damage, named := errors.AsType[*kv.CorruptionError](err)
	if !errors.Is(err, kv.ErrCorrupt) || named && !strings.HasPrefix(damage.File, "rows/") && damage.File != "FORMAT" {
		return err
	}
	return fmt.Errorf("%w\n  Restore a backup, or copy what can be read: datapunk salvage %s --to NEW_DIR", err, data)
}
