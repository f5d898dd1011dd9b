"""Imports each case into the node that PG* names, and compares the predictions."""
import sys
from itertools import chain

import numpy as np
import psycopg

from cases import Case, lightgbm_cases, onnx_cases, xgboost_cases

TOLERANCE = 1e-5


def largest_error(conn: psycopg.Connection, case: Case) -> float:
    """Returns the error, relative for values above 1, or the share of wrong labels."""
    conn.execute("SELECT pgml.load_model('imported', %s)", [case.file])
    arrays = ", ".join("%s::float8[]" if dtype.kind == "f" else "%s::text[]" for dtype in case.rows.dtypes)
    columns = [[x if x == x else None for x in case.rows[name].tolist()] for name in case.rows]
    query = f"SELECT pgml.{case.function}('imported', r) FROM unnest({arrays}) r (a, b, c, d, e)"
    got = np.array([row[0] for row in conn.execute(query, columns)]).reshape(case.expected.shape)
    if case.function == "predict_label":
        return float(np.mean(got != case.expected.astype(str)))
    return float(np.max(np.abs(got - case.expected) / np.maximum(1, np.abs(case.expected))))


def main() -> None:
    conn = psycopg.connect(autocommit=True)
    conn.execute("CREATE EXTENSION IF NOT EXISTS pgml")
    agreed: list[bool] = []
    for case in chain(lightgbm_cases(), xgboost_cases(), onnx_cases()):
        try:
            with conn.transaction(force_rollback=True):
                error = largest_error(conn, case)
        except psycopg.Error as refusal:
            print(refusal)
            error = np.inf
        agreed.append(error <= TOLERANCE)
        print("ok  " if agreed[-1] else "FAIL", f"{error:.1e}", case.name)
    print(f"{sum(agreed)} of {len(agreed)} models agree to {TOLERANCE}")
    sys.exit(not all(agreed))


main()
