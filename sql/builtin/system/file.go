package system

import (
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/record"
	"datapunk/types/vector"
)

// missing reports whether the last of n arguments allows a file not to be there, as it is.
func missing(args []*vector.Vector, i, n int, err error) bool {
	return err != nil && len(args) == n && loop.At[bool](args[n-1], i) && pgerr.Of(err).Code == pgerr.UndefinedFile
}

func files(t function.Table) {
	read := func(text bool) function.Impl {
		return function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
			offset, length := int64(0), int64(-1)
			if len(args) > 2 {
				if offset, length = loop.At[int64](args[1], i), loop.At[int64](args[2], i); length < 0 {
					return pgerr.New(pgerr.InvalidParameterValue, "requested length cannot be negative")
				}
			}
			data, err := c.Env.Files.Read(args[0].String(i), offset, length)
			if missing(args, i, 4, err) || missing(args, i, 2, err) {
				out.SetNull(i)
				return nil
			}
			if err == nil && text {
				err = format.CheckText(data)
			}
			if err != nil {
				return err
			}
			out.SetBytes(i, data)
			return nil
		})
	}
	t["pg_read_file_all"], t["pg_read_file_off_len"], t["pg_read_file_v2"] = read(true), read(true), read(true)
	t["pg_read_binary_file_all"], t["pg_read_binary_file_off_len"], t["pg_read_binary_file"] = read(false), read(false), read(false)
	t["pg_read_file(text,bool)"], t["pg_read_binary_file(text,bool)"] = read(true), read(false)

	list := function.Impl{Set: func(c *function.Call, args []*vector.Vector) (function.Rows, error) {
		names, err := c.Env.Files.List(args[0].String(0))
		if len(args) == 3 && loop.At[bool](args[1], 0) && err != nil && pgerr.Of(err).Code == pgerr.UndefinedFile {
			return rows(c, nil), nil
		}
		if err != nil {
			return nil, err
		}
		if len(args) == 1 || !loop.At[bool](args[2], 0) {
			names = names[2:]
		}
		out := sliceutil.Map(names, func(name string) []any { return []any{name} })
		return rows(c, out), nil
	}}
	t["pg_ls_dir"], t["pg_ls_dir_1arg"] = list, list

	stat := function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		f, err := c.Env.Files.Stat(args[0].String(i))
		if missing(args, i, 2, err) {
			out.SetNull(i)
			return nil
		}
		if err != nil {
			return err
		}
		cols := make([]*vector.Vector, 6)
		for k, value := range []any{f.Size, f.Accessed, f.Modified, f.Changed, nil, f.Directory} {
			cols[k] = vector.New([]*types.Type{types.Int8, types.Timestamptz, types.Timestamptz, types.Timestamptz, types.Timestamptz, types.BoolType}[k], 1)
			put(cols[k], 0, value)
		}
		out.SetBytes(i, record.Append(nil, cols, 0))
		return nil
	})
	t["pg_stat_file"], t["pg_stat_file_1arg"] = stat, stat

	temporary := function.Impl{Set: func(c *function.Call, args []*vector.Vector) (function.Rows, error) {
		space := desc.DefaultSpace
		if len(args) > 0 {
			space = oid(args[0], 0)
		}
		list, err := c.Env.Files.Temporary(space)
		out := sliceutil.Map(list, func(f function.File) []any { return []any{f.Name, f.Size, f.Modified} })
		return rows(c, out), err
	}}
	t["pg_ls_tmpdir_noargs"], t["pg_ls_tmpdir_1arg"] = temporary, temporary
	logFiles(t)
}
