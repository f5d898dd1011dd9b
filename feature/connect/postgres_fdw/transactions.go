package postgres_fdw

import (
	"datapunk/feature/internal/remote"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
)

var _ remote.TransactionLister = wrapper{}

// OpenTransactions implements remote.TransactionLister.
func (wrapper) OpenTransactions(env *function.Env, server *fdw.Server, user types.OID) (list []remote.Transaction, _ error) {
	c, err := connect(env, server, user)
	if err != nil {
		return nil, err
	}
	result, err := c.query(env.Context, remote.OpenTransactionsSQL)
	for _, r := range result.Rows {
		if len(r) == 3 {
			list = append(list, remote.Transaction{ID: string(r[0]), Process: string(r[1]), Writes: string(r[2]) == "t"})
		}
	}
	return list, err
}
