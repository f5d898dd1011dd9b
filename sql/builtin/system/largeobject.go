package system

import (
	"io"
	"math"

	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// The modes of lo_open (manual, 35.3).
const (
	readLarge  = 0x40000
	writeLarge = 0x20000
)

// largeObjects are the functions of manual, 35.4, and those that client libraries call.
func largeObjects(t function.Table) {
	create := function.Map1C(func(c *function.Call, oid int64) (int64, error) {
		made, err := c.Env.Large.Create(types.OID(oid))
		return int64(made), err
	})
	t["be_lo_create"] = create
	t["be_lo_creat"] = function.Map1C(func(c *function.Call, _ int32) (int64, error) { // its mode means nothing
		made, err := c.Env.Large.Create(0)
		return int64(made), err
	})
	t["be_lo_unlink"] = function.Map1C(func(c *function.Call, oid int64) (int32, error) { return 1, c.Env.Large.Remove(types.OID(oid)) })
	t["be_lo_open"] = function.Map2C(func(c *function.Call, oid int64, mode int32) (int32, error) {
		return c.Env.Large.Open(types.OID(oid), mode)
	})
	t["be_lo_close"] = function.Map1C(func(c *function.Call, descriptor int32) (int32, error) { return 0, c.Env.Large.Close(descriptor) })
	t["be_loread"] = function.Map2C(func(c *function.Call, descriptor, n int32) ([]byte, error) {
		return c.Env.Large.Read(descriptor, int64(max(n, 0)))
	})
	t["be_lowrite"] = function.Map2C(func(c *function.Call, descriptor int32, data []byte) (int32, error) {
		return int32(len(data)), c.Env.Large.Write(descriptor, data)
	})
	places(t)
	t["be_lo_import"] = function.Map1C(func(c *function.Call, file string) (int64, error) {
		oid, err := c.Env.Large.Import(file, 0)
		return int64(oid), err
	})
	t["be_lo_import_with_oid"] = function.Map2C(func(c *function.Call, file string, oid int64) (int64, error) {
		made, err := c.Env.Large.Import(file, types.OID(oid))
		return int64(made), err
	})
	t["be_lo_export"] = function.Map2C(func(c *function.Call, oid int64, file string) (int32, error) {
		return 1, c.Env.Large.Export(types.OID(oid), file)
	})
	whole(t)
}

// places adds the 32-bit and 64-bit functions that seek and truncate.
func places(t function.Table) {
	// narrow converts an offset to 32 bits.
	narrow := func(name string, descriptor int32, at int64, err error) (int32, error) {
		if err == nil && at > math.MaxInt32 {
			err = pgerr.Newf(pgerr.NumericValueOutOfRange, "%s result out of range for large-object descriptor %d", name, descriptor)
		}
		return int32(at), err
	}
	t["be_lo_lseek"] = function.Map3C(func(c *function.Call, descriptor, offset, whence int32) (int32, error) {
		at, err := c.Env.Large.Seek(descriptor, int64(offset), whence)
		return narrow("lo_lseek", descriptor, at, err)
	})
	t["be_lo_lseek64"] = function.Map3C(func(c *function.Call, descriptor int32, offset int64, whence int32) (int64, error) {
		return c.Env.Large.Seek(descriptor, offset, whence)
	})
	t["be_lo_tell"] = function.Map1C(func(c *function.Call, descriptor int32) (int32, error) {
		at, err := c.Env.Large.Seek(descriptor, 0, io.SeekCurrent)
		return narrow("lo_tell", descriptor, at, err)
	})
	t["be_lo_tell64"] = function.Map1C(func(c *function.Call, descriptor int32) (int64, error) {
		return c.Env.Large.Seek(descriptor, 0, io.SeekCurrent)
	})
	t["be_lo_truncate"] = function.Map2C(func(c *function.Call, descriptor, size int32) (int32, error) {
		return 0, c.Env.Large.Truncate(descriptor, int64(size))
	})
	t["be_lo_truncate64"] = function.Map2C(func(c *function.Call, descriptor int32, size int64) (int32, error) {
		return 0, c.Env.Large.Truncate(descriptor, size)
	})
}

// whole are the functions that need no descriptor.
func whole(t function.Table) {
	// at opens an object at an offset.
	at := func(c *function.Call, oid, offset int64, mode int32, use func(descriptor int32) error) error {
		descriptor, err := c.Env.Large.Open(types.OID(oid), mode)
		if err != nil {
			return err
		}
		if _, err = c.Env.Large.Seek(descriptor, offset, io.SeekStart); err == nil {
			err = use(descriptor)
		}
		if e := c.Env.Large.Close(descriptor); err == nil {
			err = e
		}
		return err
	}
	read := func(c *function.Call, oid, offset, n int64) (data []byte, err error) {
		err = at(c, oid, offset, readLarge, func(descriptor int32) error {
			data, err = c.Env.Large.Read(descriptor, n)
			return err
		})
		return data, err
	}
	write := func(c *function.Call, oid, offset int64, data []byte) error {
		return at(c, oid, offset, writeLarge, func(descriptor int32) error { return c.Env.Large.Write(descriptor, data) })
	}
	t["be_lo_get"] = function.Map1C(func(c *function.Call, oid int64) ([]byte, error) { return read(c, oid, 0, math.MaxInt64) })
	t["be_lo_get_fragment"] = function.Map3C(func(c *function.Call, oid, offset int64, n int32) ([]byte, error) {
		if n < 0 {
			return nil, pgerr.New(pgerr.InvalidParameterValue, "requested length cannot be negative")
		}
		return read(c, oid, offset, int64(n))
	})
	t["be_lo_put"] = void(func(c *function.Call, args []*vector.Vector, i int) error {
		oid, offset := vector.Of[int64](args[0]), vector.Of[int64](args[1])
		return write(c, oid[args[0].Index(i)], offset[args[1].Index(i)], args[2].Bytes(i))
	})
	t["be_lo_from_bytea"] = function.Map2C(func(c *function.Call, oid int64, data []byte) (int64, error) {
		made, err := c.Env.Large.Create(types.OID(oid))
		if err != nil {
			return 0, err
		}
		return int64(made), write(c, int64(made), 0, data)
	})
}
