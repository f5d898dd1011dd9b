package datapunk

import "time"

func init() { maxTransactionAge, maxPreparedAge, maxBlocked = 0, 0, time.Second }
