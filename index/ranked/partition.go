package ranked

import (
	"context"
	"encoding/binary"
	"encoding/json"

	"datapunk/index"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/keycodec"
)

// A partitioned index has one structure for each shard that its table had when the index was built (decision 080). Pending entries
// are with their rows, and each structure is whole in one Raft group, whose leader searches and updates it.

// Sharded is the part of a kv.Txn that knows where keys are.
type Sharded interface {
	// IndexPartitions returns the partitions of a storage, if it has any, and a function that finds that of a pending entry's key.
	IndexPartitions(kv.StorageID) (all []uint16, of func(key []byte) uint16)
}

// shardedWriter is the part that calls Server.Update in the group of a key.
type shardedWriter interface {
	UpdateIndexAt(ctx context.Context, key, request []byte, entries *kv.Batch) error
}

// RequestTag begins the package's requests to index.Groups.
const RequestTag = 'r'

// request describes an index and its Env to a node that may not have them in its catalog.
type request struct {
	Method, Name, Class string
	Prefix              []byte
	Mod                 int32
	Options             []string
	Settings            map[string]string
	Memory              int64
	Workers             int
	Partitions          []uint16
	// Of a search.
	Strategy int
	Value    []byte
	Null     bool
}

// partitioned implements Structure.
type partitioned struct {
	*Index
	env        *Env
	partitions []uint16
	of         func(key []byte) uint16
}

func (x *Index) storage() kv.StorageID { return kv.StorageID(binary.BigEndian.Uint32(x.def.Prefix)) }

// partitioned returns nil for an index with one structure.
func (x *Index) partitioned(env *Env) *partitioned {
	if txn, ok := kv.As[Sharded](env.Txn); ok && x.Partitionable() {
		if all, of := txn.IndexPartitions(x.storage()); all != nil {
			return &partitioned{x, env, all, of}
		}
	}
	return nil
}

func (x *Index) prefixOf(partition uint16) []byte {
	return binary.BigEndian.AppendUint16(x.tagged(tagStructure), partition)
}

func (x *Index) pendingKey(rowKey []byte) []byte { return append(x.tagged(tagPending), rowKey...) }

func (p *partitioned) Holds(r Reader, rowKey, value []byte) (correct, indexed bool, err error) {
	s, err := p.open(p.env, p.prefixOf(p.of(p.pendingKey(rowKey))))
	if err != nil {
		return false, false, err
	}
	return s.Holds(r, rowKey, value)
}

func (p *partitioned) Rows(r Reader, fn func(rowKey []byte) error) error {
	for _, partition := range p.partitions {
		s, err := p.open(p.env, p.prefixOf(partition))
		if err == nil {
			err = s.Rows(r, fn)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// encode completes a request.
func (p *partitioned) encode(r request) []byte {
	r.Method, r.Name, r.Class, r.Mod = p.method.Partitioning.Method, p.def.Name, p.def.Keys[0].Class, p.def.Keys[0].Mod
	r.Prefix, r.Options, r.Memory, r.Workers, r.Settings = p.def.Prefix, p.def.Options, p.env.Memory, p.env.Workers, map[string]string{}
	for _, name := range p.method.Partitioning.Settings {
		r.Settings[name] = p.env.Setting(name)
	}
	encoded, _ := json.Marshal(r) // all its types can be encoded
	return append([]byte{RequestTag}, encoded...)
}

// Server answers requests on the leader of a group.
type Server struct {
	// Method finds one by its name, or returns nil.
	Method func(name string) *Method
	// Cache returns that of a partition. It may be nil.
	Cache func(partition uint16) Cache
}

func (s Server) decode(ctx context.Context, encoded []byte) (r request, _ *partitioned, _ error) {
	if err := json.Unmarshal(encoded[1:], &r); err != nil {
		return r, nil, err
	}
	method := s.Method(r.Method)
	if method == nil {
		return r, nil, pgerr.Unsupported("access method \"%s\" on a node that was built without it", r.Method)
	}
	key := index.Key{Column: keycodec.Column{Type: types.Bytea}, Class: r.Class, Mod: r.Mod}
	x := &Index{method, index.Def{Prefix: r.Prefix, Keys: []index.Key{key}, Name: r.Name, Options: r.Options}}
	env := &Env{Context: ctx, Setting: func(name string) string { return r.Settings[name] }, Memory: r.Memory, Workers: r.Workers}
	return r, &partitioned{Index: x, env: env, partitions: r.Partitions}, nil
}
