package datapunk

func init() { maxTransactionAge, maxPreparedAge = 0, 0 }
