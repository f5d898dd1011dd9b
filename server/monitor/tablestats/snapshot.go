package tablestats

// Snapshot returns, for each storage with a known count, its rows and those written since the last ANALYZE.
func (c *RowCounts) Snapshot() (list []Delta) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for storage, k := range c.mu.of {
		if !k.partial {
			list = append(list, Delta{storage, k.rows, k.changed})
		}
	}
	return list
}

// Restore adopts a Snapshot. The data must not have changed since.
func (c *RowCounts) Restore(list []Delta) {
	for _, d := range list {
		c.change(d.Storage, func(k *entry) { k.rows, k.changed = d.Rows, d.Changed })
	}
}
