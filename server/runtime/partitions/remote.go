package partitions

import (
	"context"
	"slices"
	"time"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/cluster/rpc"
	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/sql/function"
	"datapunk/types"
)

// Add is the call by which a coordinator has the meta leader create a partition.
const Add shard.GroupMethod[Request, rpc.None] = "session.partition"

const addTimeout = 10 * time.Second

// Request asks another node to create the partition that a row's key needs.
type Request struct {
	Database string
	Table    types.OID
	Key      int64
}

// Ask has the meta leader create a partition. It returns when this node's catalog has it.
func Ask(ctx context.Context, env *Env, db *shard.DB, table types.OID, key int64) error {
	limited, cancel := context.WithTimeout(function.Pinned(ctx), addTimeout)
	defer cancel()
	before, err := env.Catalog()
	if err != nil {
		return err
	}
	_, err = Add.Call(limited, db.Node(), kv.MetaGroup, Request{env.Database.Name, table, key})
	if err == nil {
		err = awaitPartition(limited, env, before.Relation(table), key)
	}
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		return pgerr.New(pgerr.TRSerializationFailure, "could not create a partition in time").WithHint("Retry the transaction.")
	}
	return err
}

// awaitPartition polls the catalog. Catching up once is not enough: the leader may have found a partition whose commit is not yet replicated.
// Any change of the partitions ends the wait, since the partition may have been dropped again. The caller then asks once more.
func awaitPartition(ctx context.Context, env *Env, before *desc.Relation, key int64) error {
	for {
		c, err := env.Catalog()
		if err != nil {
			return err
		}
		if table := c.Relation(before.OID); !slices.Equal(table.Children, before.Children) {
			return nil
		} else if partition.Divided(c, table) {
			if _, missing := partition.MissingParts(c, table); missing == nil {
				return nil
			}
		} else if width, err := partition.WidthOf(table); err != nil {
			return err
		} else if _, missing := width.Missing(c, table, key); !missing {
			return nil
		}
		if err := clock.Sleep(ctx, clock.Wall{}, 5*time.Millisecond); err != nil {
			return err
		}
	}
}
