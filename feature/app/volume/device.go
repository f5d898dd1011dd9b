package volume

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net"
	"path"

	"datapunk/ext"
	"datapunk/feature/app/volume/nbd"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// device implements nbd.Device in a session of the role that exported the volume.
type device struct {
	ctx      context.Context
	host     ext.Host
	conn     ext.ClientConn
	hash     []byte
	role     ext.Name
	table    types.OID
	snapshot int64 // its generation, or 0
	size     int64
	readOnly bool
}

func openDevice(ctx context.Context, h ext.Host, client net.Conn, name string) (nbd.Device, error) {
	if raft := h.Monitor().Raft(); raft.Member && !raft.Leads {
		return nil, pgerr.New(pgerr.CannotConnectNow, "only the cluster's leader serves volumes")
	}
	d, database := &device{ctx: ctx, host: h, hash: hashOf(name)}, path.Dir(name)
	err := ext.WithSession(ctx, h, ext.Login{Database: database, Application: "nbd"}, d.findKey)
	if pgerr.Is(err, pgerr.InvalidCatalogName) {
		err = errUnknownExport()
	}
	if err == nil {
		d.conn, err = h.ConnectClient(database, d.role, "nbd")
	}
	if err != nil {
		return nil, err
	}
	d.conn.SetAddress(client.RemoteAddr(), client.LocalAddr())
	d.conn.OnTerminate(func() { client.Close() })
	if err := ext.ConfigureWorker(ctx, d.conn, "search_path=pg_catalog, pg_temp", "lock_timeout=0"); err != nil { // a timeout would disconnect the disk
		d.Close()
		return nil, err
	}
	return d, nil
}

func (d *device) findKey(s ext.Session) error {
	rows, err := ext.SystemIfInstalled(s, extension, `SELECT role::oid, pg_get_userbyid(role), k.volume::oid, snapshot, coalesce(s.size, v.size),
			read_only OR pg_is_in_recovery()
		FROM datapunk_volume.keys k JOIN datapunk_volume.volumes v USING (volume) JOIN pg_class c ON c.oid = k.volume
			LEFT JOIN datapunk_volume.snapshots s ON s.volume = k.volume AND s.generation = snapshot
		WHERE hash = $1 AND database = $2::oid`, d.hash, s.Database().OID)
	if len(rows) == 0 {
		return cmp.Or(err, errUnknownExport())
	}
	return rows[0].Scan(&d.role.OID, &d.role.Name, &d.table, &d.snapshot, &d.size, &d.readOnly)
}

func (d *device) Size() int64    { return d.size }
func (d *device) ReadOnly() bool { return d.readOnly }
func (d *device) Close()         { d.conn.Close() }

func (d *device) Read(p []byte, offset int64) error {
	countersOf(d.host).read.Add(int64(len(p)))
	return d.transact(false, func(v *volume) error {
		v.generation = cmp.Or(d.snapshot, math.MaxInt64)
		return v.read(p, offset)
	})
}

func (d *device) Write(p []byte, offset int64) error {
	countersOf(d.host).written.Add(int64(len(p)))
	return d.transact(true, func(v *volume) error { return v.write(p, offset) })
}

func (d *device) Zero(offset, length int64) error {
	return d.transact(true, func(v *volume) error { return v.zero(offset, length) })
}

// transact checks the key last, so that a read which raced with the removal of its snapshot fails.
func (d *device) transact(writes bool, fn func(*volume) error) error {
	err := d.conn.Do(d.ctx, func(s ext.Session) error {
		v, err := openOwn(s, fmt.Sprint(d.table), writes)
		if err == nil {
			err = fn(v)
		}
		if err != nil {
			return err
		}
		if rows, err := s.System("SELECT 1 FROM datapunk_volume.keys WHERE hash = $1", d.hash); len(rows) == 0 {
			return cmp.Or(err, errUnknownExport())
		}
		return nil
	})
	if err != nil {
		countersOf(d.host).errors.Add(1)
	}
	switch {
	case pgerr.Is(err, pgerr.DiskFull):
		return nbd.ErrNoSpace
	case pgerr.Is(err, pgerr.DataCorrupted):
		return nbd.ErrIO
	}
	return err
}
