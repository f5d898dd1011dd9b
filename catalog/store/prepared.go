package store

import (
	"encoding/json"
	"fmt"

	"datapunk/catalog/desc"
	"datapunk/kv"
	"datapunk/types"
)

// A prepared transaction's descriptors are among its rows, but the hook that publishes them at commit does not survive a
// restart. So its changes are serialized too, including the fields that descriptors keep only in memory: a snapshot taken
// before the commit may need those, even after a restart.

// preparedChange is the serialized form of a change.
type preparedChange struct {
	Database types.OID           `json:"db"`
	ID       desc.ID             `json:"id"`
	Object   json.RawMessage     `json:"object,omitempty"`
	Since    uint64              `json:"since,omitempty"`
	Before   *desc.FormerStorage `json:"before,omitempty"`
}

// Changes implements catalog.Writer. It returns nil if there are no changes.
func (w *writer) Changes() ([]byte, error) {
	if len(w.changes) == 0 {
		return nil, nil
	}
	var list []preparedChange
	for _, c := range w.finalChanges(0) {
		k := preparedChange{Database: c.database, ID: c.id}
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

// Publisher implements catalog.Store.
func (s *Store) Publisher(changes []byte) (func(kv.Timestamp), error) {
	if changes == nil {
		return func(kv.Timestamp) {}, nil
	}
	var list []preparedChange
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
	return func(ts kv.Timestamp) { s.publish(settled(all, ts)) }, nil
}

// Touches implements catalog.Writer.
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
