package system

import (
	"datapunk/catalog/partition"
	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/sql/readonly"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// hashKey caches the partition key of the last table passed to satisfies_hash_partition.
type hashKey struct {
	table  types.OID
	types  []*types.Type
	hashes []*function.Func
}

func partitions(t function.Table) {
	t["satisfies_hash_partition"] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		fits := false
		if !args[0].Null(i) && !args[1].Null(i) && !args[2].Null(i) {
			modulus, remainder := loop.At[int32](args[1], i), loop.At[int32](args[2], i)
			switch {
			case modulus <= 0:
				return pgerr.New(pgerr.InvalidParameterValue, "modulus for hash partition must be an integer value greater than zero")
			case remainder < 0:
				return pgerr.New(pgerr.InvalidParameterValue, "remainder for hash partition must be an integer value greater than or equal to zero")
			case remainder >= modulus:
				return pgerr.New(pgerr.InvalidParameterValue, "remainder for hash partition must be less than modulus")
			}
			hash, err := partitionHash(c, oid(args[0], i), args[3:], i)
			if err != nil {
				return err
			}
			fits = hash%uint64(modulus) == uint64(remainder)
		}
		loop.Put(out, i, fits)
		return nil
	})
}

// partitionHash is the hash of row i of the values of a table's partition key.
func partitionHash(c *function.Call, table types.OID, args []*vector.Vector, i int) (total uint64, err error) {
	key, _ := c.State.(*hashKey)
	if key == nil || key.table != table {
		key = &hashKey{table: table}
		if key.types, key.hashes, err = c.Env.Objects.HashKey(table); err != nil {
			return 0, err
		}
		c.State = key
	}
	values, quote := make([]*vector.Vector, len(args)), ""
	for k, a := range args {
		values[k] = vector.NewConst(a, i)
	}
	if c.Variadic {
		a, err := array.Decode(args[0].Bytes(i), args[0].Type.Root().Elem)
		if err != nil {
			return 0, err
		}
		values, quote = make([]*vector.Vector, a.N), "\""
		for k := range values {
			values[k] = vector.NewConst(a.Elems, k)
		}
	}
	if len(values) != len(key.types) {
		return 0, pgerr.Newf(pgerr.InvalidParameterValue, "number of partitioning columns (%d) does not match number of partition keys provided (%d)", len(key.types), len(values))
	}
	for k, t := range key.types {
		given := values[k].Type
		if cast := c.Env.Functions.Cast(given.OID, t.OID); given.Root() != t.Root() && (cast == nil || cast.Method != types.Binary) {
			return 0, pgerr.Newf(pgerr.InvalidParameterValue, "column %d of the partition key has type %[2]s%[3]s%[2]s, but supplied value is of type %[2]s%[4]s%[2]s",
				k+1, quote, format.TypeName(t, -1), format.TypeName(given, -1))
		}
	}
	for k, f := range key.hashes {
		if values[k].Null(0) {
			continue
		}
		call := &function.Call{Func: f, Args: f.Args, Return: f.Return, Mod: -1, Collation: c.Collation, Env: c.Env}
		hash, with := vector.New(types.Int8, 1), []*vector.Vector{values[k], vector.Value(types.Int8, partition.HashSeed)}
		if f.Impl == nil {
			err = c.Env.Routines.Call(call, with, 0, hash)
		} else {
			err = readonly.Guard(f, c.Env).Impl.Eval(call, with, []int32{0}, hash)
		}
		if err != nil {
			return 0, err
		}
		total = partition.Combine(total, loop.At[int64](hash, 0))
	}
	return total, nil
}
