package session

import "datapunk/kv/shard"

// setScope tells the store what the execution's view will read.
func (x *execution) setScope() {
	s := x.session
	if t := shard.Of(s.txn); t.Placement().Has(uint32(s.database.OID)) {
		t.SetScope(shard.Global)
	}
}
