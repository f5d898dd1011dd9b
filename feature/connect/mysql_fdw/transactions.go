package mysql_fdw

import (
	"datapunk/feature/internal/remote"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
)

var _ remote.TransactionLister = wrapper{}

// OpenTransactions implements remote.TransactionLister. It needs the PROCESS privilege, and cannot tell which tables were changed.
func (wrapper) OpenTransactions(env *function.Env, server *fdw.Server, user types.OID) (list []remote.Transaction, _ error) {
	c, err := connect(env, server, user)
	if err != nil {
		return nil, err
	}
	rows, err := c.texts(env.Context, `SELECT CONCAT(trx_mysql_thread_id, ' ', trx_started), trx_mysql_thread_id, trx_rows_modified > 0
		FROM information_schema.INNODB_TRX WHERE trx_mysql_thread_id <> CONNECTION_ID()`)
	for _, r := range rows {
		if len(r) != 3 {
			continue
		} else if r[1] == "0" { // prepared by XA
			r[1] = ""
		}
		list = append(list, remote.Transaction{ID: r[0], Process: r[1], Writes: r[2] == "1"})
	}
	return list, err
}
