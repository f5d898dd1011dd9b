package compliance

import (
	"encoding/json"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/feature/internal/extsql"
	"datapunk/types"
)

// heldLabel is the label by which a dump has the holds of a table. Their triggers follow as ordinary ones.
type heldLabel struct {
	Table   string          `json:"table"`
	Columns json.RawMessage `json:"columns"`
	// Holds are rows of datapunk_compliance.holds, each with the table's keys.
	Holds json.RawMessage `json:"holds"`
}

var holdsCarrier = object.Carrier{Dump: dumpHolds, Restore: restoreHolds}

func dumpHolds(d object.Dump, add func(desc.ID, any)) error {
	rows, err := extsql.Stored(d.Session, extension, `SELECT relation::oid, json_agg(columns), (SELECT json_agg(h ORDER BY id) FROM
			(SELECT holds.*, keys FROM datapunk_compliance.holds JOIN (SELECT hold, json_agg(encode(digest, 'hex')) AS keys
				FROM datapunk_compliance.held_keys WHERE relation = c.relation GROUP BY hold) k ON hold = id) h)
		FROM datapunk_compliance.held_columns c GROUP BY relation`)
	rows = slices.DeleteFunc(rows, func(r ext.Row) bool { return r[2] == nil || !d.Tables[types.OID(r.Int(0))] })
	if len(rows) == 0 {
		return err
	}
	objects, err := d.Objects()
	if i := slices.IndexFunc(objects, func(o *object.Object) bool { return o.Kind.Name == holdKind }); i >= 0 {
		err = d.Check(objects[i]) // all have the same owner
	}
	for _, row := range rows {
		r := d.Catalog.Relation(types.OID(row.Int(0)))
		add(r.ID(), heldLabel{ext.QualifiedName(d.Catalog, r), json.RawMessage(row.Text(1)), json.RawMessage(row.Text(2))})
	}
	return err
}

func restoreHolds(s ext.Session, text []byte) error {
	var label heldLabel
	var holds []json.RawMessage
	if err := object.ParseLabel(text, &label); err != nil {
		return err
	} else if err := object.ParseLabel(label.Holds, &holds); err != nil {
		return err
	} else if err := object.CheckRestore(s, holdKind); err != nil {
		return err
	}
	if _, err := s.System(`WITH version AS (UPDATE datapunk_compliance.hold_version SET version = version + 1)
		INSERT INTO datapunk_compliance.held_columns SELECT $1::regclass, json_array_elements_text($2::json) ON CONFLICT DO NOTHING`,
		label.Table, string(label.Columns)); err != nil {
		return err
	}
	// A hold keeps its number if that is free, so that a later restore of the data recognizes it.
	for _, hold := range holds {
		if _, err := s.System(`WITH d AS (SELECT * FROM json_populate_record(NULL::datapunk_compliance.holds, $2::json)),
			known AS (SELECT h.id FROM datapunk_compliance.holds h, d WHERE h.released_at IS NULL
				AND (h.name, h.subject_table, h.subject_key, h.placed_at) IS NOT DISTINCT FROM (d.name, d.subject_table, d.subject_key, d.placed_at) LIMIT 1),
			added AS (INSERT INTO datapunk_compliance.holds SELECT CASE WHEN EXISTS (SELECT FROM datapunk_compliance.holds WHERE id = d.id)
					THEN nextval('datapunk_compliance.holds_id_seq') ELSE id END, name, subject_table, subject_key, reason, placed_at, placed_by
				FROM d WHERE NOT EXISTS (TABLE known) RETURNING id),
			keys AS (INSERT INTO datapunk_compliance.held_keys SELECT $1::regclass, decode(key, 'hex'), id
				FROM (TABLE known UNION ALL TABLE added) h, json_array_elements_text($2::json -> 'keys') key ON CONFLICT DO NOTHING)
			SELECT setval('datapunk_compliance.holds_id_seq', id) FROM added WHERE id > coalesce(pg_sequence_last_value('datapunk_compliance.holds_id_seq'), 0)`,
			label.Table, string(hold)); err != nil {
			return err
		}
	}
	return nil
}

// unenforcedHolds reports the held tables that lack their triggers, which pg_restore --table leaves out like all others.
func unenforcedHolds(s ext.Session) (list []ext.Problem, _ error) {
	rows, err := extsql.Stored(s, extension, "SELECT DISTINCT relation::oid FROM datapunk_compliance.held_columns ORDER BY 1")
	if len(rows) == 0 {
		return nil, err
	}
	c, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	for _, row := range rows {
		if r := c.Relation(types.OID(row.Int(0))); r != nil && !(enforces(c, r, rowTrigger) && enforces(c, r, truncateTrigger)) {
			list = append(list, ext.Problem{Kind: holdKind, Name: ext.QualifiedName(c, r), Owner: desc.Superuser, Failing: true,
				State: "is not enforced, since the table lacks its triggers", Hint: "Restore the table's triggers, or place the hold again."})
		}
	}
	return list, nil
}
