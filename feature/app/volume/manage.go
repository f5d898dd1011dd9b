package volume

import (
	"cmp"
	"crypto/sha256"
	"fmt"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
)

// volume is a volume or one of its snapshots within a transaction.
type volume struct {
	s                ext.Session
	oid, owner       types.OID
	table            string // qualified and quoted
	size, generation int64
}

// open keeps V3 if it is to lock.
func open(s ext.Session, r *desc.Relation, table string, lock bool) (*volume, error) {
	sql := "SELECT size, generation FROM datapunk_volume.volumes WHERE volume = $1::oid::regclass"
	if lock {
		sql += " FOR UPDATE"
	}
	rows, err := ext.SystemIfInstalled(s, extension, sql, r.OID)
	if len(rows) == 0 {
		return nil, cmp.Or[error](err, pgerr.Newf(pgerr.WrongObjectType, "%q is not a volume", r.Name))
	}
	return &volume{s, r.OID, r.Owner, table, rows[0].Int(0), rows[0].Int(1)}, nil
}

// run runs a statement as the table's owner, who chooses its triggers. Hidden rows would read as zeros, so it is never forced under
// row policies.
func (v *volume) run(q ext.Query) error {
	q.Unforced = true
	return v.s.As(v.owner, func() error {
		_, err := v.s.Run(q)
		return err
	})
}

// exec is run with the table in place of %[1]s.
func (v *volume) exec(template string, args ...any) error {
	return v.run(ext.Query{SQL: fmt.Sprintf(template, v.table), Args: args})
}

// openOwn refuses a masked role, which would store masked blocks.
func openOwn(s ext.Session, regclass string, lock bool) (*volume, error) {
	r, snapshot, err := ext.Relation(s, regclass)
	if err != nil {
		return nil, err
	}
	if !privilege.Inherits(snapshot, s.User().OID, r.Owner) || privilege.Masked(snapshot, s.User().OID) || privilege.Masked(snapshot, r.Owner) {
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "must be an unmasked owner of volume %s", r.Name)
	}
	return open(s, r, ext.QualifiedName(snapshot, r), lock)
}

func byOwner(fn func(*volume, ext.Row) (any, error)) function.Impl {
	return ext.Function(func(s ext.Session, args ext.Row) (any, error) {
		if level := s.Setting("transaction_isolation"); level != "read committed" { // an older snapshot would miss blocks
			return nil, pgerr.Unsupported("changing a volume at the isolation level " + level)
		}
		v, err := openOwn(s, args.Text(0), true)
		if err != nil {
			return nil, err
		}
		return fn(v, args)
	})
}

func create(s ext.Session, args ext.Row) (any, error) {
	r, table, err := ext.CreateTable(s, args.Text(0), "block bigint, generation bigint, data bytea CHECK (length(data) = 4096), PRIMARY KEY (block, generation)")
	if err == nil {
		err = s.Install(extension)
	}
	if err == nil {
		_, err = s.System("INSERT INTO datapunk_volume.volumes VALUES ($1::oid, 0)", r.OID)
	}
	if err != nil {
		return nil, err
	}
	return grow(&volume{s: s, oid: r.OID, owner: r.Owner, table: table, size: 512}, args)
}

func grow(v *volume, args ext.Row) (any, error) {
	rows, err := v.s.System(`UPDATE datapunk_volume.volumes SET size = bytes FROM pg_size_bytes($2) bytes
		WHERE volume = $1::oid::regclass AND bytes BETWEEN $3 AND $4 AND bytes % 512 = 0 RETURNING 1`, v.oid, args[1], v.size, maxSize)
	if len(rows) == 0 && err == nil {
		err = pgerr.Newf(pgerr.InvalidParameterValue, "the size must be a multiple of 512 between %d bytes and %d TB", v.size, maxSize>>40)
	}
	return nil, err
}

func export(v *volume, args ext.Row) (any, error) {
	var generation any
	if args[1] != nil {
		snapshot, err := v.snapshot(args[1])
		if err != nil {
			return nil, err
		}
		generation = snapshot.generation
	}
	var secret [20]byte
	v.s.Env().Random.Bytes(secret[:])
	name := fmt.Sprintf("%s/%x", v.s.Database().Name, secret)
	rows, err := v.s.System(`INSERT INTO datapunk_volume.keys SELECT $1, $2, $3::oid, $4::oid, $5::bigint, $6
		WHERE (SELECT count(*) FROM datapunk_volume.keys WHERE volume = $3::oid) < $7 RETURNING 1`,
		hashOf(name), v.s.Database().OID, v.oid, v.s.User().OID, generation, generation != nil || args.Bool(2), maxKeys)
	if len(rows) == 0 && err == nil {
		err = pgerr.Newf(pgerr.ProgramLimitExceeded, "a volume can have at most %d export names", maxKeys)
	}
	return name, err
}

func hashOf(exportName string) []byte {
	sum := sha256.Sum256([]byte(exportName))
	return sum[:]
}

func unexport(v *volume, args ext.Row) (any, error) {
	all := args[1] == nil
	rows, err := v.s.System("DELETE FROM datapunk_volume.keys WHERE volume = $1::oid AND ($2 OR hash = $3) RETURNING 1", v.oid, all, hashOf(args.Text(1)))
	if len(rows) == 0 && err == nil && !all {
		err = errUnknownExport()
	}
	return nil, err
}

func errUnknownExport() error { return pgerr.New(pgerr.UndefinedObject, "unknown export name") }
