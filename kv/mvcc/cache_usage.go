package mvcc

// Usage returns the number of cached keys, and the bytes of the chunks that hold their versions.
func (c *Cache) Usage() (keys, bytes int64) {
	for i := range c.shards {
		s := &c.shards[i]
		s.RLock()
		keys, bytes = keys+int64(s.keys), bytes+int64(s.size)
		s.RUnlock()
	}
	return keys, bytes
}
