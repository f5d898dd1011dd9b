package hstore

import (
	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/json"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/record"
	"datapunk/types/vector"
)

func unregistered() error {
	return pgerr.New(pgerr.WrongObjectType, "record type has not been registered")
}

// records are the functions between sets and rows.
func records(t function.Table) {
	t["hstore_from_record"] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		t := c.Args[0].Root()
		var pairs []pair
		if args[0].Null(i) {
			if t.Kind != types.Composite {
				return unregistered()
			}
			for _, f := range t.Fields {
				pairs = append(pairs, pair{key: f.Name, null: true})
			}
			out.SetString(i, setOf(pairs).encode())
			return nil
		}
		fields, err := record.Decode(args[0].Bytes(i), c.Env.Names.TypeByOID)
		if err != nil {
			return err
		}
		names := json.FieldNames(t, args[0].Bytes(i), len(fields))
		for k, f := range fields {
			p := pair{key: names[k], null: f.Null(0)}
			if !p.null {
				p.text = string(format.AppendText(nil, c.Env.Format, f, 0))
			}
			pairs = append(pairs, p)
		}
		out.SetString(i, setOf(pairs).encode())
		return nil
	})
	t["hstore_populate_record"] = function.Row(populate)
}

// populate replaces the fields of a row for which a set has keys.
func populate(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	t := c.Args[0].Root()
	switch {
	case t.Kind != types.Composite && t != types.Record:
		return pgerr.New(pgerr.DatatypeMismatch, "first argument must be a rowtype")
	case args[1].Null(i):
		out.Set(i, args[0], i)
		return nil
	case args[0].Null(i) && t == types.Record:
		return unregistered()
	}
	s := decode(args[1].String(i))
	if len(s) == 0 && !args[0].Null(i) {
		out.Set(i, args[0], i)
		return nil
	}
	fields, described := make([]*vector.Vector, len(t.Fields)), t.Fields
	if !args[0].Null(i) {
		var err error
		if fields, described, err = function.DecodeRow(t, args[0].Bytes(i), c.Env.Names.TypeByOID); err != nil {
			return err
		}
	}
	for k, f := range described {
		at, found := s.find(f.Name)
		if !found && fields[k] != nil {
			continue
		}
		of, mod := f.Type, f.Mod
		fields[k] = vector.New(of, 1)
		err := error(nil)
		if !found || s[at].null {
			if fields[k].SetNull(0); of.Kind == types.Domain {
				err = format.CheckDomain(c.Env.Format, of, fields[k], 0)
			}
		} else {
			err = format.ParseText(c.Env.Format, of, mod, s[at].text, fields[k], 0)
		}
		if err != nil {
			return err
		}
	}
	out.SetBytes(i, function.NewRowEncoder(t, described).Encode(fields, 0))
	if c.Args[0].Kind == types.Domain {
		return format.CheckDomain(c.Env.Format, c.Args[0], out, i)
	}
	return nil
}
