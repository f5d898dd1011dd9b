// Package volume serves block volumes over NBD. A volume is a table of versions of 4 kB blocks, so it is replicated, encrypted and backed up.
//
// Invariants:
//
//	V1  A block's content in generation g is its newest version up to g. Null data, or no version, is zeros.
//	V2  Only the volume's current generation is written. A snapshot names it, and starts the next.
//	V3  Every change locks the volume's row in datapunk_volume.volumes first.
package volume

import (
	"embed"

	"datapunk/ext"
	"datapunk/types"
)

const (
	extension     = "datapunk_volume"
	listenSetting = "datapunk.nbd_listen"

	maxSize               = 1 << 44
	maxSnapshots, maxKeys = 256, 256 // of a volume
)

//go:embed *.control *.sql
var scripts embed.FS

func init() {
	ext.Register(ext.Extension{Name: extension, Files: scripts, Kinds: objectKinds, BuiltinFunctions: functions, Views: views, Metrics: metrics, Background: listen,
		Start: func(ext.Host) (any, error) { return new(counters), nil },
		Settings: []ext.Setting{{Name: listenSetting, Kind: "string", Context: "postmaster", Check: checkAddress,
			About: "Sets the address at which block volumes are served.", More: "An empty string turns NBD off."}}})
}

var (
	volumeParameter   = ext.Parameter{Name: "volume", Type: ext.Regclass, Required: true, Comment: "The volume."}
	sizeParameter     = ext.Parameter{Name: "size", Type: types.Text, Required: true, Comment: "Such as `10GB`; a multiple of 512 bytes."}
	snapshotArguments = []ext.Parameter{volumeParameter, {Name: "snapshot", Type: types.Text, Required: true, Comment: "The snapshot's name."}}
)

var functions = []ext.BuiltinFunction{
	{OID: 15960, Name: "create_volume", Impl: ext.Function(create), Comment: "Creates a table that is a block volume.",
		Parameters: []ext.Parameter{{Name: "name", Type: types.Text, Required: true, Comment: "The table, as in CREATE TABLE."}, sizeParameter}},
	{OID: 15961, Name: "grow_volume", Grantee: ext.Public, Impl: byOwner(grow), Comment: "Enlarges a volume for new connections.",
		Parameters: []ext.Parameter{volumeParameter, sizeParameter}},
	{OID: 15962, Name: "export_volume", Grantee: ext.Public, Impl: byOwner(export), Returns: types.Text, Comment: "Returns a new, secret export name for NBD clients.",
		Parameters: []ext.Parameter{volumeParameter,
			{Name: "snapshot", Type: types.Text, Comment: "Exports this snapshot, read-only."},
			{Name: "read_only", Type: types.BoolType, Comment: "Refuses writes."}}},
	{OID: 15963, Name: "unexport_volume", Grantee: ext.Public, Impl: byOwner(unexport), Comment: "Revokes export names, also for open connections.",
		Parameters: []ext.Parameter{volumeParameter, {Name: "export_name", Type: types.Text, Comment: "All by default."}}},
	{OID: 15964, Name: "snapshot_volume", Grantee: ext.Public, Impl: byOwner(takeSnapshot), Parameters: snapshotArguments, Comment: "Takes a copy-on-write snapshot."},
	{OID: 15965, Name: "restore_volume", Grantee: ext.Public, Impl: byOwner(restoreSnapshot), Parameters: snapshotArguments,
		Comment: "Returns a volume to a snapshot, and revokes its export names."},
	{OID: 15966, Name: "drop_volume_snapshot", Grantee: ext.Public, Impl: byOwner(dropSnapshot), Parameters: snapshotArguments, Comment: "Removes a snapshot, and frees its blocks."},
}

var views = []ext.View{{OID: 15968, Name: "volumes", Grantee: ext.Public, Comment: "The volumes that the current role may read, and their snapshots.",
	Columns: []ext.Column{
		{Name: "volume", Type: ext.Regclass, Comment: "The volume."},
		{Name: "snapshot", Type: types.Text, Comment: "The snapshot, or null for the volume itself."},
		{Name: "size", Type: types.Int8, Comment: "Its size in bytes."},
		{Name: "created", Type: types.Timestamptz, Comment: "When the snapshot was taken."},
	},
	Rows: func(s ext.Session, _ func(string) bool) ([]ext.Row, error) {
		return ext.SystemIfInstalled(s, extension, `SELECT * FROM (SELECT volume::oid, name, size, created FROM datapunk_volume.snapshots
			UNION ALL SELECT volume::oid, NULL, size, NULL FROM datapunk_volume.volumes) v WHERE has_table_privilege($1::oid, volume, 'SELECT') ORDER BY 1, 4`, s.User().OID)
	}}}
