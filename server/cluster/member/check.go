package member

import (
	"errors"
	"path/filepath"

	"datapunk/cluster/consensus/logfile"
	"datapunk/kv"
)

func corruptFile(name, reason string) *kv.CorruptionError {
	return &kv.CorruptionError{File: folder + "/" + name, Offset: -1, Reason: reason}
}

func corruptAuthority(reason string) *kv.CorruptionError {
	return corruptFile(authorityFile, reason+"; all members have the same file, so copy it from another")
}

func corruptNodeKeys(reason string) *kv.CorruptionError {
	return corruptFile(nodeKeyFile, reason+"; the node replaces it at its next start")
}

// LostAuthority returns an error if a directory has the Raft log of a member, but not the file that makes it a member's.
// It would start as a second primary. An interrupted founding or joining leaves a log without entries.
func LostAuthority(data string) error {
	if Is(data) {
		return nil
	}
	if last, _ := logfile.Check(filepath.Join(data, folder, logFolder)); last > 1 {
		return corruptAuthority("the file is missing")
	}
	return nil
}

// CheckFiles verifies the cluster's files in a data directory, and returns the damage. It only reads.
func CheckFiles(data string) (found []*kv.CorruptionError, err error) {
	add := func(err error) {
		if damage, ok := errors.AsType[*kv.CorruptionError](err); ok {
			found = append(found, damage)
		}
	}
	if add(LostAuthority(data)); !Is(data) {
		return found, nil
	}
	dir := filepath.Join(data, folder)
	if _, err = readAuthority(dir); err != nil && !errors.Is(err, kv.ErrCorrupt) {
		return nil, err
	}
	add(err)
	_, err = readNodeKeys(dir)
	add(err)
	more, err := CheckLog(data)
	return append(found, more...), err
}

// CheckLog is the part of CheckFiles that also applies to the replica of a data group.
func CheckLog(data string) (found []*kv.CorruptionError, err error) {
	_, err = readPeers(filepath.Join(data, folder))
	if damage, ok := errors.AsType[*kv.CorruptionError](err); ok {
		found = append(found, damage)
	}
	if _, err = logfile.Check(LogDirectory(data)); errors.Is(err, ErrLogDamaged) {
		return append(found, corruptFile(logFolder, err.Error()+"; the node repairs it at its next start")), nil
	}
	return found, err
}
