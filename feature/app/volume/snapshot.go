package volume

import (
	"cmp"

	"datapunk/ext"
	"datapunk/internal/pgerr"
)

func (v *volume) snapshot(name any) (*volume, error) {
	rows, err := v.s.System("SELECT size, generation FROM datapunk_volume.snapshots WHERE volume = $1::oid::regclass AND name = $2", v.oid, name)
	if len(rows) == 0 {
		return nil, cmp.Or[error](err, pgerr.Newf(pgerr.UndefinedObject, "snapshot %q does not exist", name))
	}
	return &volume{v.s, v.oid, v.owner, v.table, rows[0].Int(0), rows[0].Int(1)}, nil
}

func takeSnapshot(v *volume, args ext.Row) (any, error) {
	switch rows, err := v.s.System(`INSERT INTO datapunk_volume.snapshots VALUES ($1::oid, $2, $3, $4) ON CONFLICT DO NOTHING
		RETURNING (SELECT count(*) FROM datapunk_volume.snapshots WHERE volume = $1::oid)`, v.oid, args[1], v.size, v.generation); {
	case len(rows) == 0:
		return nil, cmp.Or[error](err, pgerr.Newf(pgerr.DuplicateObject, "snapshot %q already exists", args[1]))
	case rows[0].Int(0) >= maxSnapshots:
		return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "a volume can have at most %d snapshots", maxSnapshots)
	}
	return v.s.System("UPDATE datapunk_volume.volumes SET generation = generation + 1 WHERE volume = $1::oid::regclass", v.oid)
}

// restoreSnapshot keeps later snapshots. It revokes the export names, since a client that reconnects would go on with its stale cache.
func restoreSnapshot(v *volume, args ext.Row) (any, error) {
	snapshot, err := v.snapshot(args[1])
	if err == nil {
		err = v.exec("DELETE FROM %[1]s WHERE generation = $1", v.generation)
	}
	if err == nil {
		err = v.exec(`INSERT INTO %[1]s SELECT block, $1, (SELECT data FROM %[1]s old WHERE old.block = b.block AND generation <= $2 ORDER BY generation DESC LIMIT 1)
			FROM (SELECT DISTINCT block FROM %[1]s WHERE generation > $2) b`, v.generation, snapshot.generation)
	}
	if err != nil {
		return nil, err
	}
	return v.s.System(`WITH k AS (DELETE FROM datapunk_volume.keys WHERE volume = $1::oid AND snapshot IS NULL)
		UPDATE datapunk_volume.volumes SET size = $2 WHERE volume = $1::oid::regclass`, v.oid, snapshot.size)
}

// dropSnapshot keeps only the newest version of each block between the two neighbouring snapshots.
func dropSnapshot(v *volume, args ext.Row) (any, error) {
	snapshot, err := v.snapshot(args[1])
	if err != nil {
		return nil, err
	}
	neighbours, err := v.s.System(`WITH k AS (DELETE FROM datapunk_volume.keys WHERE volume = $1::oid AND snapshot = $2),
			s AS (DELETE FROM datapunk_volume.snapshots WHERE volume = $1::oid AND generation = $2)
		SELECT coalesce(max(generation) FILTER (WHERE generation < $2), 0), coalesce(min(generation) FILTER (WHERE generation > $2), $3)
		FROM datapunk_volume.snapshots WHERE volume = $1::oid`, v.oid, snapshot.generation, v.generation)
	if err != nil {
		return nil, err
	}
	return nil, v.exec(`DELETE FROM %[1]s old WHERE generation > $1
		AND EXISTS (SELECT FROM %[1]s new WHERE new.block = old.block AND new.generation > old.generation AND new.generation <= $2)`, neighbours[0]...)
}
