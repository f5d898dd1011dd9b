package offline

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"datapunk/internal/crypt"
	"datapunk/kv"
	"datapunk/kv/store"
	"datapunk/kv/stream"
	"datapunk/kv/txn"
	"datapunk/server/cluster/member"
	"datapunk/server/cluster/raftgroup"
)

// ErrPlaced is returned by Check after it has verified all but the tables of databases that have shards in data groups.
var ErrPlaced = errors.New("of databases with shards in data groups only the files were checked: check --url also checks their tables")

// InGroup returns damage in a replica, with its file named relative to the node's directory.
func InGroup(id kv.GroupID, damage kv.CorruptionError) *kv.CorruptionError {
	damage.File = filepath.Join(raftgroup.Path("", id), damage.File)
	if first := kv.StoragePrefix(nil, kv.FirstStorage); (damage.Start != nil || damage.End != nil) && bytes.Compare(damage.Start, first) < 0 {
		damage.Start = first // the catalog and the other system objects are not in a data group
	}
	return &damage
}

// checkGroups verifies the files of a directory's replicas, and the order of their keys unless the node is running.
func checkGroups(ctx context.Context, data string, running bool, step func(string, float64)) (all []*kv.CorruptionError, _ error) {
	ids, err := raftgroup.OnDisk(data)
	for _, id := range ids {
		found, failed := checkGroup(ctx, raftgroup.Path(data, id), running, func(share float64) { step(fmt.Sprintf("verifying group %d", id), share) })
		for _, damage := range found {
			all = append(all, InGroup(id, *damage))
		}
		if failed != nil {
			err = errors.Join(err, fmt.Errorf("group %d: %w", id, failed))
		}
	}
	return all, err
}

func checkGroup(ctx context.Context, dir string, running bool, progress func(float64)) ([]*kv.CorruptionError, error) {
	found, err := member.CheckLog(dir)
	if err != nil || isDataDirectory(dir) != nil { // it waits for its first snapshot
		return found, err
	}
	more, err := store.CheckFiles(ctx, dir, progress)
	if found = append(found, more...); err != nil || running || len(more) > 0 {
		return found, err
	}
	shadow, remove, err := makeShadow(dir)
	if err != nil {
		return found, err
	}
	defer remove()
	db, err := txn.Join(ctx, txn.Options{Dir: shadow, Offline: true, Scratch: true}, nil)
	if err != nil {
		return found, err
	}
	defer db.Close()
	more, err = db.CheckStreamFiles()
	return append(found, more...), cmp.Or(err, db.Verify(ctx, progress))
}

// makeShadow returns a store.Shadow of a directory. Recovery writes, so a check opens that.
func makeShadow(dir string) (shadow string, remove func(), err error) {
	if shadow, err = os.MkdirTemp("", "datapunk-check-"); err != nil {
		return "", nil, err
	}
	mounted := crypt.Mount(shadow, crypt.Of(dir).Keys())
	remove = func() { mounted.Unmount(); os.RemoveAll(shadow) }
	if err = store.Shadow(dir, shadow, stream.Folder); err != nil {
		remove()
	}
	return shadow, remove, err
}
