// Package pgoutput implements PostgreSQL's logical replication protocol: the output plugin that encodes the changes of a list
// of publications.
//
// A transaction is always sent whole, after its commit. The protocol allows that even if the subscriber asks for streaming.
package pgoutput

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/note"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/server/replication/decode"
	"datapunk/server/replication/logicalrep"
	"datapunk/types"
	"datapunk/types/format"
)

const (
	newestVersion = 4
	// firstUnknownType is the first OID for which a Type message tells the subscriber the type's name.
	firstUnknownType = 10000
)

type output struct {
	session          decode.Session
	sink             decode.Sink
	publications     []string
	binary, messages bool
	noOrigin         bool // leave out transactions that were replicated from elsewhere

	announced bool // Begin is written
	buffer    []byte
	failure   error // an encoding error while appending to buffer

	catalog   catalog.Snapshot // the catalog for which routes is valid
	routes    map[types.OID]*route
	described map[types.OID]description
}

// description is the last Relation message of a table, and the descriptor from which it was built.
type description struct {
	of      *desc.Relation
	message []byte
}

// Start implements decode.Plugin.
func Start(session decode.Session, options []decode.Option, sink decode.Sink) (decode.Output, error) {
	o := &output{session: session, sink: sink, routes: map[types.OID]*route{}, described: map[types.OID]description{}}
	var version uint64
	var streaming, parallel, twoPhase bool
	flags := map[string]*bool{"binary": &o.binary, "messages": &o.messages, "streaming": &streaming, "two_phase": &twoPhase}
	for i, option := range options {
		value, ok := "", true
		if option.Value != nil {
			value = *option.Value
		}
		var err error
		switch flag := flags[option.Name]; {
		case slices.ContainsFunc(options[:i], func(x decode.Option) bool { return x.Name == option.Name }):
			return nil, pgerr.New(pgerr.SyntaxError, "conflicting or redundant options")
		case option.Name == "proto_version":
			if version, err = strconv.ParseUint(value, 10, 32); err != nil {
				return nil, pgerr.New(pgerr.InvalidParameterValue, "invalid proto_version")
			}
		case option.Name == "publication_names":
			o.publications = format.SplitNames(value)
		case option.Name == "origin":
			if o.noOrigin = strings.EqualFold(value, "none"); !o.noOrigin && !strings.EqualFold(value, "any") {
				return nil, pgerr.Newf(pgerr.InvalidParameterValue, "unrecognized origin value: \"%s\"", value)
			}
		case option.Name == "streaming" && strings.EqualFold(value, "parallel"):
			parallel = true
		case flag == nil:
			return nil, pgerr.Newf(pgerr.InternalError, "unrecognized pgoutput option: %s", option.Name)
		case option.Value == nil:
			*flag = true
		default:
			if *flag, ok = setting.ParseBool(value); !ok {
				return nil, pgerr.Newf(pgerr.SyntaxError, "%s requires a Boolean value", option.Name)
			}
		}
	}
	switch {
	case version > newestVersion:
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "client sent proto_version=%d but we only support protocol %d or lower", version, newestVersion)
	case version < 1:
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "client sent proto_version=%d but we only support protocol 1 or higher", version)
	case len(o.publications) == 0:
		return nil, pgerr.New(pgerr.InvalidParameterValue, "publication_names parameter missing")
	case streaming && version < 2:
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "requested proto_version=%d does not support streaming, need 2 or higher", version)
	case parallel && version < 4:
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "requested proto_version=%d does not support parallel streaming, need 4 or higher", version)
	case twoPhase:
		return nil, pgerr.Unsupported("decoding of prepared transactions before their commit (two_phase)")
	}
	return o, nil
}

func (o *output) Binary() bool { return true }

func (o *output) start(kind byte) { o.buffer = append(o.buffer[:0], kind) }
func (o *output) byte(b byte)     { o.buffer = append(o.buffer, b) }
func (o *output) int32(n uint32)  { o.buffer = binary.BigEndian.AppendUint32(o.buffer, n) }
func (o *output) int64(n uint64)  { o.buffer = binary.BigEndian.AppendUint64(o.buffer, n) }
func (o *output) count(columns int) {
	o.buffer = binary.BigEndian.AppendUint16(o.buffer, uint16(columns))
}

// encode converts the buffer, from an offset on, to the client encoding.
func (o *output) encode(from int) {
	if encoding := o.session.Encoding(); !encoding.Plain() && o.failure == nil {
		var text []byte
		text, o.failure = encoding.Encode(o.buffer[from:])
		o.buffer = append(o.buffer[:from], text...)
	}
}

func (o *output) string(s string) {
	o.buffer = append(o.buffer, s...)
	o.encode(len(o.buffer) - len(s))
	o.byte(0)
}

func (o *output) send(t *decode.Transaction, at kv.Position) error {
	if o.failure != nil {
		return o.failure
	}
	return o.sink(at, t.XID, o.buffer)
}

// Begin defers its message until the first published change, so that other transactions are skipped entirely.
func (o *output) Begin(*decode.Transaction) error {
	o.announced = false
	return nil
}

func (o *output) filtered(t *decode.Transaction) bool { return o.noOrigin && t.Origin != nil }

func (o *output) announce(t *decode.Transaction) error {
	if o.announced {
		return nil
	}
	o.announced = true
	o.start(logicalrep.KindBegin)
	o.int64(uint64(t.Commit))
	o.int64(uint64(decode.Micros(t.Time)))
	o.int32(uint32(t.XID))
	if err := o.send(t, t.Start); err != nil || t.Origin == nil {
		return err
	}
	o.start(logicalrep.KindOrigin)
	o.int64(uint64(t.Origin.Position))
	o.string(t.Origin.Name)
	return o.send(t, t.Start)
}

func (o *output) Commit(t *decode.Transaction) error {
	if !o.announced {
		o.session.Debug("skipped replication of an empty transaction with XID: %d", uint32(t.XID))
		return nil
	}
	o.start(logicalrep.KindCommit)
	o.byte(0)
	o.int64(uint64(t.Commit))
	o.int64(uint64(t.End))
	o.int64(uint64(decode.Micros(t.Time)))
	return o.send(t, t.End)
}

func (o *output) Change(t *decode.Transaction, c *decode.Change) error {
	if o.filtered(t) {
		return nil
	}
	r, err := o.route(t.Catalog, c.Table.Relation)
	if err != nil {
		return err
	}
	kind, old, new, err := r.publish(c)
	if kind == 0 || err != nil {
		return err
	}
	if err := o.introduce(t, r); err != nil {
		return err
	}
	o.start(kind)
	o.int32(uint32(r.as.OID))
	switch {
	case old != nil && r.as.Replica == 'f':
		o.row('O', r, old)
	case old != nil:
		o.row('K', r, old)
	}
	if new != nil {
		o.row('N', r, new)
	}
	return o.send(t, t.At)
}

// row appends a marker and the published columns of a row.
func (o *output) row(marker byte, r *route, row decode.Row) {
	o.byte(marker)
	o.count(len(r.columns))
	for _, n := range r.columns {
		v := row[n-1]
		if v.Null(0) || o.failure != nil {
			o.byte(logicalrep.ValueNull)
			continue
		}
		o.buffer = append(o.buffer, logicalrep.ValueText, 0, 0, 0, 0)
		from := len(o.buffer)
		var longer []byte
		if o.binary && v.Type.Send != 0 {
			o.buffer[from-5] = logicalrep.ValueBinary
			if longer, o.failure = format.AppendBinary(o.buffer, o.session.Format(), v, 0); o.failure == nil {
				o.buffer = longer
			}
		} else if longer, o.failure = format.Text(o.buffer, o.session.Format(), v, 0); o.failure == nil {
			o.buffer = longer
			o.encode(from)
		}
		binary.BigEndian.PutUint32(o.buffer[from-4:], uint32(len(o.buffer)-from))
	}
}

// introduce sends the messages that must precede a table's change: Begin, and Relation unless the subscriber has the current
// one. Any change to the table's definition resends it, since subscribers then query the catalog for defaults and NOT NULL.
func (o *output) introduce(t *decode.Transaction, r *route) error {
	if err := o.announce(t); err != nil || r.introduced {
		return err
	}
	r.introduced = true
	o.relation(t.Catalog, r)
	if last := o.described[r.as.OID]; last.of == r.as && bytes.Equal(o.buffer, last.message) {
		return nil
	}
	o.described[r.as.OID] = description{r.as, bytes.Clone(o.buffer)}
	for _, n := range r.columns {
		if typ := t.Catalog.Type(r.as.Columns[n-1].Type); typ.OID >= firstUnknownType {
			o.start(logicalrep.KindType)
			o.int32(uint32(typ.OID))
			o.schema(t.Catalog, typ.BaseType().Schema)
			o.string(typ.BaseType().Name)
			if err := o.send(t, t.At); err != nil {
				return err
			}
		}
	}
	o.buffer = append(o.buffer[:0], o.described[r.as.OID].message...)
	return o.send(t, t.At)
}

func (o *output) schema(c catalog.Snapshot, oid types.OID) {
	if oid == types.PgCatalog {
		o.byte(0)
	} else {
		o.string(c.Schema(oid).Name)
	}
}

// relation makes the message that describes a table.
func (o *output) relation(c catalog.Snapshot, r *route) {
	o.start(logicalrep.KindRelation)
	o.int32(uint32(r.as.OID))
	o.schema(c, r.as.Schema)
	o.string(r.as.Name)
	o.byte(max(r.as.Replica, 'd')) // the other letters come later in the alphabet
	o.count(len(r.columns))
	identity, full := system.Identity(c, r.as)
	for _, n := range r.columns {
		column := &r.as.Columns[n-1]
		if full || slices.Contains(identity, n) {
			o.byte(1)
		} else {
			o.byte(0)
		}
		o.string(column.Name)
		o.int32(uint32(column.Type))
		o.int32(uint32(column.Mod))
	}
}

func (o *output) Truncate(t *decode.Transaction, what *note.Truncation) error {
	if o.filtered(t) {
		return nil
	}
	var tables []types.OID
	for _, oid := range what.Tables {
		r, err := o.route(t.Catalog, t.Catalog.Relation(oid))
		if err != nil {
			return err
		}
		if r.actions&desc.Truncate == 0 || r.as.OID != oid {
			continue
		}
		if err := o.introduce(t, r); err != nil {
			return err
		}
		tables = append(tables, oid)
	}
	if tables == nil {
		return nil
	}
	var flags byte
	if what.Cascade {
		flags |= logicalrep.TruncateCascade
	}
	if what.Restart {
		flags |= logicalrep.TruncateRestart
	}
	o.start(logicalrep.KindTruncate)
	o.int32(uint32(len(tables)))
	o.byte(flags)
	for _, oid := range tables {
		o.int32(uint32(oid))
	}
	return o.send(t, t.At)
}

func (o *output) Message(t *decode.Transaction, m *note.Message) error {
	if !o.messages || o.filtered(t) {
		return nil
	}
	var flags byte
	if m.Transactional {
		if err := o.announce(t); err != nil {
			return err
		}
		flags = 1
	}
	o.start(logicalrep.KindMessage)
	o.byte(flags)
	o.int64(uint64(t.At))
	o.string(m.Prefix)
	o.int32(uint32(len(m.Content)))
	o.buffer = append(o.buffer, m.Content...)
	return o.send(t, t.At)
}
