package store

import (
	"encoding/json"
	"fmt"

	"datapunk/catalog/desc"
	"datapunk/kv"
	"datapunk/types"
)

// A prepared transaction's descriptors are among its rows, but what publishes them at the
// commit is not. So its changes are written down as well, with what descriptors keep in
// memory only: a snapshot taken before that commit may need it, after a restart too.

// kept is a change as it is written down.
type kept struct {
	Database types.OID       `json:"db"`
	ID       desc.ID         `json:"id"`
	Object   json.RawMessage `json:"object,omitempty"`
	Since    uint64          `json:"since,omitempty"`
	Before   *desc.Former    `json:"before,omitempty"`
}

// Changes writes the change set down, nil if there is none.
func (w *writer) Changes() ([]byte, error) {
	if len(w.changes) == 0 {
		return nil, nil
	}
	var list []kept
	for i, c := range w.changes {
		if i+1 < len(w.changes) && w.changes[i+1].id == c.id {
			continue // replaced at once
		}
		k := kept{Database: c.database, ID: c.id}
		if c.object != nil {
			value, err := json.Marshal(c.object)
			if err != nil {
				return nil, err
			}
			k.Object = value
		}
		if r, ok := c.object.(*desc.Relation); ok {
			k.Since, k.Before = r.Since, r.Before
		}
		list = append(list, k)
	}
	return json.Marshal(list)
}

// Publisher reads what Changes wrote in a database; to be called when that is committed.
func (s *Store) Publisher(database types.OID, changes []byte) (func(kv.Timestamp), error) {
	if changes == nil {
		return func(kv.Timestamp) {}, nil
	}
	var list []kept
	if err := json.Unmarshal(changes, &list); err != nil {
		return nil, fmt.Errorf("%w: changes of the catalog: %v", kv.ErrCorrupt, err)
	}
	all := make([]change, len(list))
	for i, k := range list {
		all[i] = change{database: k.Database, id: k.ID}
		if k.Object == nil {
			continue
		}
		object, err := decode(k.ID.Class, k.Object)
		if err == nil {
			err = s.checkSupported(object)
		}
		if err != nil {
			return nil, err
		}
		if r, ok := object.(*desc.Relation); ok {
			r.Since, r.Before = k.Since, k.Before
		}
		all[i].object = object
	}
	return func(ts kv.Timestamp) { s.publish(database, settled(all, ts)) }, nil
}

// Touches tells whether something in a schema was changed, or the schema itself.
func (w *writer) Touches(schema types.OID) bool {
	for _, c := range w.changes {
		o := c.object
		if o == nil {
			o = w.base.Get(c.id.Class, c.id.OID)
		}
		if o != nil && (o.Lookup().Namespace == schema || o.ID() == desc.ID{Class: desc.ClassSchema, OID: schema}) {
			return true
		}
	}
	return false
}
