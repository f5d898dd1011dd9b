package txn

import "datapunk/kv"

func (t *txn) Forks() kv.Forks { return nil }
