"""Compares the graph functions with networkx on random graphs. Arguments: a connection string and the number of graphs."""
import random
import sys

import networkx as nx
import psycopg2
from psycopg2.extras import execute_values

connection = psycopg2.connect(sys.argv[1])
cursor = connection.cursor()


def call(function, options="node_type => 0"):
    cursor.execute(f"SELECT * FROM datapunk.{function}('edge', 'src', 'dst', {options})")
    return cursor.fetchall()


def assert_close(rows, expected, tolerance=1e-9):
    assert sorted(row[0] for row in rows) == sorted(expected)
    assert all(abs(row[1] - expected[row[0]]) <= tolerance for row in rows)


def generate(seed):
    """Returns a graph with isolated nodes, loops, parallel edges and zero weights."""
    n = random.choice([12, 60, 400, 1500])
    shape = random.choice([
        lambda: nx.gnm_random_graph(n, n * random.randint(1, 3), seed),
        lambda: nx.powerlaw_cluster_graph(n, 3, 0.5, seed),
        lambda: nx.relaxed_caveman_graph(n // 6, 6, 0.2, seed),
        lambda: nx.watts_strogatz_graph(n, 4, 0.05, seed)])()
    graph = nx.MultiDiGraph()
    graph.add_nodes_from(shape)
    for edge in [*shape.edges, *random.sample(list(shape.edges), n // 5), (1, 1)]:
        graph.add_edge(*random.sample(edge, 2), w=random.randrange(20) / 4)
    return graph


def store(graph):
    rows = [*graph.edges(data="w"), *((v, None, None) for v in nx.isolates(graph))]
    random.shuffle(rows)
    connection.rollback()
    cursor.execute("CREATE TABLE edge (src int, dst int, w float8)")
    execute_values(cursor, "INSERT INTO edge VALUES %s", rows, page_size=2000)


def compare_traversals(graph, weight):
    options = cursor.mogrify("weight => %s, directed => %s", (weight, graph.is_directed())).decode()
    assert_close(call("pagerank", options + ", node_type => 0"), nx.pagerank(graph, weight=weight, tol=1e-13, max_iter=1000), 1e-6)
    start = random.choice(list(graph))
    distances = nx.shortest_path_length(graph, start, weight=weight)
    assert_close(call("shortest_paths", f"{start}, {options}"), distances)
    goal = random.choice(list(distances))
    path = [node for _, node, _ in call("shortest_path", f"{start}, {goal}, {options}")]
    assert nx.is_path(graph, path) and (path[0], path[-1]) == (start, goal)
    assert (nx.path_weight(graph, path, weight) if weight else len(path) - 1) == distances[goal]


def modularity_difference(graph, weight):
    """Louvain is a heuristic, so partitions are compared by their quality."""
    options = cursor.mogrify("%s, node_type => 0", (weight,)).decode()
    labels = dict(call("louvain", options))
    store(graph)
    assert labels == dict(call("louvain", options)), "the order of rows matters"
    merged = nx.Graph()
    merged.add_nodes_from(graph)
    for u, v, w in graph.edges(data="w"):
        merged.add_edge(u, v, weight=merged.get_edge_data(u, v, {"weight": 0})["weight"] + (w if weight else 1))
    peer = nx.community.louvain_communities(merged, seed=1)
    return nx.community.modularity(merged, nx.utils.groups(labels).values()) - nx.community.modularity(merged, peer)


differences = []
for seed in range(int(sys.argv[2])):
    print(seed, end=" ", flush=True)
    random.seed(seed)
    directed = generate(seed)
    undirected = nx.MultiGraph()
    undirected.add_nodes_from(directed)
    undirected.add_edges_from(directed.edges(data=True))
    store(directed)
    for name, components in ("wcc", nx.weakly_connected_components), ("scc", nx.strongly_connected_components):
        assert nx.utils.groups(dict(call(name))) == {min(c): c for c in components(directed)}
    assert_close(call("triangles"), nx.triangles(nx.Graph(undirected)))
    assert_close([(v, c) for v, _, c in call("triangles")], nx.clustering(nx.Graph(undirected)))
    for column in None, "w":
        compare_traversals(directed, column)
        compare_traversals(undirected, column)
    differences += [modularity_difference(undirected, column) for column in (None, "w")]
mean = sum(differences) / len(differences)
print(f"\nequal to networkx {nx.__version__}; Louvain's modularity differs by {mean:+.4f} on average, {min(differences):+.4f} at worst")
assert mean > -0.005 and min(differences) > -0.08
