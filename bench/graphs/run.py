"""The measurements of bench/graphs.sh. It fails if results differ."""
import io
import os
import random
import sys
import time

import networkx as nx
import psycopg2
import scipy.sparse  # noqa: F401 (so that networkx's import of it is not timed)

host, own_port, peer_port, count = sys.argv[1:]
random.seed(1)
nodes, pairs = int(count) // 10, set()
while len(pairs) < int(count):  # half of the edges are local, and the others prefer hubs
    u = random.randrange(nodes)
    pairs.add((u, (u + random.randint(1, 30)) % nodes if random.random() < 0.5 else int(nodes * random.random() ** 2)))
edges = [(u, v, random.randint(1, 9)) for u, v in sorted(pairs)]


def load(port):
    connection = psycopg2.connect(host=host, port=port, user="postgres")
    connection.autocommit = True
    cursor = connection.cursor()
    cursor.execute("CREATE TABLE edge (src int, dst int, w float8, PRIMARY KEY (src, dst))")
    cursor.copy_from(io.StringIO("".join("%d\t%d\t%d\n" % e for e in edges)), "edge")
    cursor.execute("VACUUM ANALYZE edge")
    return cursor


def timed(work):
    start = time.perf_counter()
    result = work()
    return time.perf_counter() - start, result


def query(cursor, sql):
    return min(timed(lambda: cursor.execute(sql) or float(cursor.fetchone()[0])) for _ in range(3))


def call(value, function, options="node_type => 0"):
    return query(own, f"SELECT {value} FROM datapunk.{function}('edge', 'src', 'dst', {options})")


def compare(name, measured, work, tolerance=1e-6):
    (seconds, result), (peer_seconds, expected) = measured, timed(work)
    assert abs(result - expected) <= tolerance, (name, result, expected)
    print(f"{name:15} Datapunk {seconds:.3f} s, networkx {peer_seconds:.3f} s, ratio {peer_seconds / seconds:.1f}, "
          f"with building {(peer_seconds + building) / seconds:.1f}", flush=True)


own, peer = load(own_port), None if os.environ.get("PATHS") else load(peer_port)
graph = nx.DiGraph()
building, _ = timed(lambda: graph.add_weighted_edges_from(edges))
hops = call("sum(distance)", "shortest_paths", "0")
compare("paths", hops, lambda: sum(nx.shortest_path_length(graph, 0).values()))
if os.environ.get("PATHS"):
    sys.exit()
compare("PageRank", call("max(rank)", "pagerank"), lambda: max(nx.pagerank(graph, weight=None, tol=1e-7 / nodes).values()))
compare("weighted paths", call("sum(distance)", "shortest_paths", "0, 'w'"), lambda: sum(nx.shortest_path_length(graph, 0, weight="weight").values()))
compare("wcc", call("count(DISTINCT component)", "wcc"), lambda: nx.number_weakly_connected_components(graph))
compare("scc", call("count(DISTINCT component)", "scc"), lambda: nx.number_strongly_connected_components(graph))
graph = nx.Graph()
building, _ = timed(lambda: graph.add_edges_from(e[:2] for e in edges))
compare("triangles", call("sum(triangles)", "triangles"), lambda: sum(nx.triangles(graph).values()))
if os.environ.get("LOUVAIN"):
    compare("Louvain", call("count(*)", "louvain"), lambda: sum(map(len, nx.community.louvain_communities(graph, seed=1))))

# The recursive query is given the least depth that reaches all nodes.
depth = int(call("max(distance)", "shortest_paths", "0")[1])
seconds, total = query(peer, f"""WITH RECURSIVE r(node, d) AS (SELECT 0, 0 UNION SELECT dst, d + 1 FROM r JOIN edge ON src = node WHERE d < {depth})
    SELECT sum(d) FROM (SELECT min(d) AS d FROM r GROUP BY node) m""")
assert total == hops[1]
print(f"{'paths':15} Datapunk {hops[0]:.3f} s, PostgreSQL {seconds:.3f} s, ratio {seconds / hops[0]:.1f}")
