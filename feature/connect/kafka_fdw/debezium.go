package kafka_fdw

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"datapunk/ingest/record"
)

// The headers of the deletion and of the insertion into which Debezium splits an update of the key.
const (
	NewKeyHeader = "__debezium.newkey"
	OldKeyHeader = "__debezium.oldkey"
)

// logPosition is the place of a change in the source's commit order, or zero if that is unknown.
type logPosition [3]int64

func (p logPosition) known() bool               { return p != logPosition{} }
func (p logPosition) compare(q logPosition) int { return slices.Compare(p[:], q[:]) }

// provenance is what Debezium tells about the origin of a change.
type provenance struct {
	position               logPosition
	collection             string // SCHEMA.TABLE
	transaction            string
	totalOrder, tableOrder int64  // within the transaction, from 1
	otherKey               []byte // of the other half of a key update
}

// integer returns 0 for what is not a number.
func integer(text string) int64 {
	n, _ := strconv.ParseInt(strings.Trim(text, `[]" `), 10, 64)
	return n
}

func positionOf(source object, op string) logPosition {
	number := func(name string) int64 { return integer(source.get(name).Text) }
	switch name := source.get("connector").Text; {
	case source.get("version").Text == "datapunk":
		return logPosition{number("lsn")}
	case op == "r":
	case name == "postgresql": // the LSN alone does not order concurrent transactions
		lastCommit, lsn, _ := strings.Cut(source.get("sequence").Text, ",")
		return logPosition{integer(lastCommit), integer(lsn)}
	case name == "mysql" || name == "mariadb":
		file := source.get("file").Text
		return logPosition{integer(file[strings.LastIndexByte(file, '.')+1:]), number("pos"), number("row")}
	}
	return logPosition{}
}

// transactionID removes the LSN from PostgreSQL's XID:LSN, since it differs between the messages of a transaction.
func transactionID(id string) string {
	if xid, lsn, _ := strings.Cut(id, ":"); integer(xid) > 0 && integer(lsn) > 0 {
		return xid
	}
	return id
}

func (v *envelope) decodeProvenance(e *event, members object) {
	op := members.get("op").Text
	source, _ := parseObject(members.get("source")) // both are optional
	transaction, _ := parseObject(members.get("transaction"))
	v.textual = source.get("version").Text == "datapunk"
	e.provenance = provenance{position: positionOf(source, op), transaction: transactionID(transaction.get("id").Text),
		collection: cmp.Or(source.get("schema").Text, source.get("db").Text) + "." + cmp.Or(source.get("table").Text, source.get("collection").Text),
		totalOrder: integer(transaction.get("total_order").Text), tableOrder: integer(transaction.get("data_collection_order").Text)}
	// These sources log the effects of foreign keys, so the target must not run the actions again.
	e.Unchecked = slices.Contains([]string{"postgresql", "sqlserver", "oracle", "db2"}, source.get("connector").Text)
	for _, h := range e.message.Headers {
		if op == "d" && h.Key == NewKeyHeader || op == "c" && h.Key == OldKeyHeader {
			e.otherKey = h.Value
		}
	}
}

func (v *envelope) decodeDebezium(e *event, key, value datum) error {
	members, err := parseObject(value.Field)
	if err != nil {
		return err
	}
	v.decodeProvenance(e, members)
	op := members.get("op").Text
	switch op {
	case "r", "c", "u":
	case "d":
		e.Op = record.Delete
	case "t":
		e.Op = record.Truncate
		e.Fields, err = e.fields(v.decoder, nil)
		return err
	default:
		return fmt.Errorf("the message is not a change event of Debezium: \"op\" is %.20q", op)
	}
	switch err = v.decodeKey(e, key); {
	case err != nil:
	case op != "d":
		if e.Fields, err = v.image(e, members, value.schema, "after"); err == nil && op == "u" && e.key == nil {
			e.Old, err = v.image(e, members, value.schema, "before")
		}
	case e.key == nil:
		e.Fields, err = v.image(e, members, value.schema, "before")
	default:
		e.Fields, err = e.fields(v.decoder, nil)
	}
	if v.complete(e); e.key == nil && e.Op == record.Update {
		return errors.New("a row without a key has an unavailable value")
	}
	return err
}

// image returns the row before or after a change.
func (v *envelope) image(e *event, members object, schema *connectSchema, name string) ([]record.Field, error) {
	row := members.get(name)
	if row.Kind == record.Null {
		return nil, fmt.Errorf("the event lacks \"%s\": have the connector send whole rows", name)
	} else if (row.Kind == record.String) != (v.kind == mongoEnvelope) {
		return nil, fmt.Errorf("\"%s\" must be an object in envelope %s, and a string in %s", name, debeziumEnvelope, mongoEnvelope)
	}
	return v.row(e, v.decoder, datum{Field: row, schema: schema.member(name)})
}

// completes reports whether an event is the insertion of the key update that a deletion begins.
func (e *event) completes(deletion *event) bool {
	if e == nil || e.otherKey == nil || e.Op == record.Delete || e.position != deletion.position {
		return false
	} else if e.position.known() {
		return true
	}
	header, _, _ := new(unwrapper).unwrap(string(e.otherKey)) // an invalid one is no object
	named, err := parseObject(header)
	old, _ := parseObject(deletion.rawKey)
	return err == nil && len(named) == len(old) && !slices.ContainsFunc(named, func(f record.Field) bool { return old.get(f.Name) != f })
}
