// Package clients tests pgvector's Go client against the server that the PG variables name. run.sh starts it.
package clients

import (
	"reflect"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/pgvector/pgvector-go"
	pgxvector "github.com/pgvector/pgvector-go/pgx"
)

type item struct {
	Dense  pgvector.Vector
	Half   pgvector.HalfVector
	Sparse pgvector.SparseVector
}

func newItem(id int) item {
	x := []float32{float32(id), 0, -0.5}
	return item{pgvector.NewVector(x), pgvector.NewHalfVector(x), pgvector.NewSparseVector(x)}
}

func TestClient(t *testing.T) {
	ctx := t.Context()
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	conn, err := pgx.Connect(ctx, "")
	check(conn, err)
	defer conn.Close(ctx)
	check(nil, pgxvector.RegisterTypes(ctx, conn))
	check(conn.Exec(ctx, "CREATE TABLE go_item (id int PRIMARY KEY, dense vector(3), half halfvec(3), sparse sparsevec(3))"))
	// This client has no binary format for halfvec.
	check(conn.CopyFrom(ctx, pgx.Identifier{"go_item"}, []string{"id", "dense", "sparse"}, pgx.CopyFromSlice(100, func(id int) ([]any, error) {
		return []any{id, newItem(id).Dense, newItem(id).Sparse}, nil
	})))
	check(conn.Exec(ctx, `UPDATE go_item SET half = dense;
		CREATE INDEX ON go_item USING hnsw (dense vector_l2_ops) WITH (m = 8);
		CREATE INDEX ON go_item USING ivfflat (half halfvec_l2_ops) WITH (lists = 1);
		CREATE INDEX ON go_item USING hnsw (sparse sparsevec_l2_ops);
		SET enable_seqscan = off`))
	last := newItem(100)
	check(conn.Exec(ctx, "INSERT INTO go_item VALUES (100, $1, $2, $3)", last.Dense, last.Half, last.Sparse))
	for _, mode := range []pgx.QueryExecMode{pgx.QueryExecModeCacheStatement, pgx.QueryExecModeSimpleProtocol} {
		for column, operand := range map[string]any{"dense": last.Dense, "half": last.Half, "sparse": last.Sparse} {
			rows, _ := conn.Query(ctx, "SELECT dense, half, sparse FROM go_item ORDER BY "+column+" <-> $1 LIMIT $2", mode, operand, 2)
			got, err := pgx.CollectRows(rows, pgx.RowToStructByPos[item])
			if want := []item{last, newItem(99)}; err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%s, %v: got %v, %v; want %v", column, mode, got, err, want)
			}
		}
	}
}
