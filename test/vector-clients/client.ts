// Tests pgvector's Node.js client against the server that the PG variables name. run.sh starts it.
import assert from "node:assert/strict";
import pg from "pg";
import { SparseVector } from "pgvector";
import pgvector from "pgvector/pg";

type Item = { dense: number[]; half: number[]; sparse: SparseVector };

function newItem(id: number): Item {
  const x = [id, 0, -0.5];
  return { dense: x, half: x, sparse: new SparseVector(new Map(x.entries()), x.length) };
}

const client = new pg.Client();
await client.connect();
await pgvector.registerTypes(client);
await client.query(`CREATE TABLE node_item (id int PRIMARY KEY, dense vector(3), half halfvec(3), sparse sparsevec(3));
  CREATE INDEX ON node_item USING ivfflat (dense) WITH (lists = 1);
  CREATE INDEX ON node_item USING hnsw (half halfvec_l2_ops);
  CREATE INDEX ON node_item USING hnsw ((binary_quantize(dense)::bit(3)) bit_hamming_ops) WHERE id > 5;
  SET enable_seqscan = off`);
for (let id = 1; id <= 20; id++) {
  const values = Object.values(newItem(id)).map((value) => pgvector.toSql(value));
  await client.query("INSERT INTO node_item VALUES ($1, $2, $3, $4)", [id, ...values]);
}
for (const [column, operand] of Object.entries(newItem(20))) {
  const sql = `SELECT dense, half, sparse FROM node_item ORDER BY ${column} <-> $1 LIMIT 2`;
  const { rows } = await client.query<Item>(sql, [pgvector.toSql(operand)]);
  assert.deepEqual(rows, [newItem(20), newItem(19)]);
}
await client.end();
