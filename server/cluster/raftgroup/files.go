package raftgroup

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"

	"datapunk/internal/crypt"
	"datapunk/internal/durable"
	"datapunk/kv"
	"datapunk/server/cluster/member"
)

const (
	// Folder has a node's replicas, each in a folder named by its group.
	Folder = crypt.GroupsFolder
	// unfinished ends the name of what is being created or deleted. A start removes it.
	unfinished = durable.Suffix
	// knownFile lists the cluster's groups, for tools that cannot read the meta store.
	knownFile = "known"
)

// Path returns the directory of a replica in a data directory.
func Path(data string, id kv.GroupID) string {
	return filepath.Join(data, Folder, strconv.Itoa(int(id)))
}

// OnDisk returns the groups of which a data directory has replicas, in order.
func OnDisk(data string) (ids []kv.GroupID, _ error) {
	entries, err := os.ReadDir(filepath.Join(data, Folder))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if id, err := strconv.ParseUint(e.Name(), 10, 32); err == nil && e.Name()[0] != '0' {
			ids = append(ids, kv.GroupID(id))
		}
	}
	slices.Sort(ids)
	return ids, err
}

// CheckOrphans fails if a directory has replicas and is no member's. They would be ignored, or taken for those of another cluster.
func CheckOrphans(data string) error {
	if ids, _ := OnDisk(data); len(ids) > 0 && !member.Is(data) {
		return fmt.Errorf("%s has replicas of Raft groups, but belongs to no cluster: join with an empty directory, or run datapunk salvage on this one", data)
	}
	return nil
}

func removeUnfinished(data string) (err error) {
	entries, _ := os.ReadDir(filepath.Join(data, Folder)) // OnDisk reports the error
	for _, e := range entries {
		if filepath.Ext(e.Name()) == unfinished {
			err = cmp.Or(err, os.RemoveAll(filepath.Join(data, Folder, e.Name())))
		}
	}
	return err
}

// Known returns the groups that the node of a data directory has heard of.
func Known(data string) (ids []kv.GroupID, _ error) {
	text, err := os.ReadFile(filepath.Join(data, Folder, knownFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err == nil && json.Unmarshal(text, &ids) != nil {
		err = &kv.CorruptionError{File: Folder + "/" + knownFile, Offset: -1, Reason: "it is no list of groups; a running node replaces it"}
	}
	return ids, err
}

// knownGroups keeps knownFile current.
type knownGroups struct {
	mu    sync.Mutex
	count int // in the file; groups are only ever added
}

func (k *knownGroups) record(data string, ids []kv.GroupID) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(ids) <= k.count {
		return nil
	}
	if old, err := Known(data); err == nil && len(old) >= len(ids) {
		k.count = len(old)
		return nil
	}
	path := filepath.Join(data, Folder, knownFile)
	if err := durable.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return durable.Write(path, 0o600, func(f *os.File) error { return json.NewEncoder(f).Encode(ids) })
}
