import { graphlib, layout } from "@dagrejs/dagre";
import { useMemo, useState } from "preact/hooks";
import type { Row } from "../api";
import { Checkbox, Select } from "../components/input";
import { Await, Card, Empty, noTables, Scroll } from "../components/layout";
import { List, Report } from "../components/report";
import { useRows } from "../hooks";
import { InternalSwitch, useShown } from "../internal";
import { identifier } from "../sql";

const [maxEdges, boxWidth, lineHeight, headHeight] = [1000, 220, 22, 35];
const [allColumns, rowsLine] = ["all", "(rows)"];

const relations = (shown: string) => `SELECT c.oid, format('%I.%I', nspname, relname) AS name,
    (SELECT json_agg(attname ORDER BY attnum) FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND c.oid::text = $1) AS columns
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  WHERE relkind IN ('r', 'p', 'v', 'm', 'f') AND NOT relispartition AND (c.oid::text = $1 OR ${shown}) AND has_any_column_privilege(c.oid, 'SELECT, INSERT, UPDATE')
  ORDER BY c.oid::text <> $1, 2 LIMIT 2000`;

const lineage = `SELECT source_type, source, source_column, target_type, target, target_column, direct, kind, via
  FROM pg_datapunk.column_lineage($1::oid, nullif($2, ''), direct_only => $3::boolean) ORDER BY depth LIMIT ${maxEdges}`;

type Relation = Row<"oid" | "name" | "columns">;
type Edge = Row<`${"source" | "target"}${"" | "_type" | "_column"}` | "direct" | "kind" | "via">;

interface Box {
  name: string;
  type: string;
  lines: string[];
  x: number;
  y: number;
  width: number;
  height: number;
}

/** Lays out the datasets in layers from left to right, and connects their columns. */
function arrange(edges: Edge[]) {
  const boxes = new Map<string, Box>();
  const port = (edge: Edge, end: "source" | "target") => {
    const [type, name, line] = [edge[`${end}_type`], edge[end], edge[`${end}_column`] || rowsLine];
    const key = `${type} ${name}`;
    const box = boxes.get(key) ?? { name, type, lines: [], x: 0, y: 0, width: boxWidth, height: 0 };
    if (!box.lines.includes(line)) box.lines.push(line);
    box.height = headHeight + lineHeight * box.lines.length + 6;
    boxes.set(key, box);
    return { key, box, line };
  };
  const links = edges.map((edge) => ({ edge, from: port(edge, "source"), to: port(edge, "target") }));
  const graph = new graphlib.Graph().setGraph({ rankdir: "LR", nodesep: 28, ranksep: 90, marginx: 50, marginy: 20 });
  for (const [key, box] of boxes) graph.setNode(key, box);
  for (const { from, to } of links) if (from.key !== to.key) graph.setEdge(from.key, to.key, {});
  layout(graph);
  const level = ({ box, line }: ReturnType<typeof port>) =>
    box.y - box.height / 2 + headHeight + lineHeight * (box.lines.indexOf(line) + 0.5);
  const curves = links.map(({ edge, from, to }) => {
    const side = from.box === to.box ? 1 : -1; // an edge within a table returns to its right side
    const [x1, y1, x2, y2] = [from.box.x + boxWidth / 2, level(from), to.box.x + (side * boxWidth) / 2, level(to)];
    return { edge, path: `M${x1},${y1} C${x1 + 45},${y1} ${x2 + side * 45},${y2} ${x2},${y2}` };
  });
  const { width = 0, height = 0 } = graph.graph();
  return { width, height, boxes: [...boxes], curves };
}

function Drawing({ edges, known }: { edges: Edge[]; known: Relation[] }) {
  const { width, height, boxes, curves } = useMemo(() => arrange(edges), [edges]);
  const oids = new Map(known.map(({ name, oid }) => [name, oid]));
  return (
    <Scroll label="Lineage graph">
      <div class="diagram">
        <svg width={width} height={height} aria-hidden="true">
          <marker id="arrow" markerWidth="7" markerHeight="7" refX="6" refY="3.5" orient="auto">
            <path d="M1,0.5 6,3.5 1,6.5" />
          </marker>
          {curves.map(({ edge, path }, i) => (
            <path key={i} d={path} stroke-width="1.5" stroke-dasharray={edge.direct === "t" ? undefined : "4 4"} marker-end="url(#arrow)">
              <title>{`${edge.kind}, by ${edge.via}`}</title>
            </path>
          ))}
        </svg>
        {boxes.map(([key, box]) => (
          <div
            key={key}
            class="entity"
            title={key}
            style={{
              left: `${box.x - box.width / 2}px`,
              top: `${box.y - box.height / 2}px`,
              width: `${box.width}px`,
              height: `${box.height}px`,
              lineHeight: `${lineHeight}px`,
            }}
          >
            <a href={oids.has(box.name) ? `#/lineage/${oids.get(box.name)}` : undefined}>{box.name}</a>
            {box.lines.map((line, i) => (
              <div key={line}>
                <span>{line}</span>
                {i === 0 && <span class="muted">{box.type}</span>}
              </div>
            ))}
          </div>
        ))}
      </div>
    </Scroll>
  );
}

function RelationLineage({ relation, known }: { relation: Relation; known: Relation[] }) {
  const [column, setColumn] = useState("");
  const [indirect, setIndirect] = useState(true);
  const loaded = useRows<keyof Edge>({ sql: lineage, params: [relation.oid, column, String(!indirect)] });
  const columns: string[] = JSON.parse(relation.columns || "[]");
  const choose = (name: string) => {
    location.hash = `#/lineage/${known.find((other) => other.name === name)?.oid}`;
  };
  const about =
    loaded.data?.length === maxEdges
      ? `The nearest ${maxEdges} edges are shown. Choose a column to see fewer.`
      : "Values flow along solid arrows. Dashed ones filter, join, group or sort.";
  const tools = (
    <>
      <Select label="Relation" value={relation.name} options={known.map(({ name }) => name)} onChange={choose} />
      <Select
        label="Column"
        value={column ? identifier(column) : allColumns}
        options={[allColumns, ...columns.map(identifier)]}
        onChange={(chosen) => setColumn(columns.find((name) => identifier(name) === chosen) ?? "")}
      />
      <Checkbox label="Indirect edges" checked={indirect} onChange={setIndirect} />
    </>
  );
  return (
    <>
      <Card title="Column lineage" about={about} tools={tools}>
        <Await value={loaded}>
          {(edges) =>
            edges.length ? (
              <Drawing edges={edges} known={known} />
            ) : (
              <Empty>No lineage is known. Writes are recorded while datapunk.track_lineage is on.</Empty>
            )
          }
        </Await>
      </Card>
      <Report
        title="Dependents"
        about="What a change may affect."
        empty="Nothing depends on it."
        sql="SELECT * FROM pg_datapunk.dependents($1)"
        params={[column ? `${relation.name}.${identifier(column)}` : relation.name]}
        columns={{ object: "Object", object_type: "Type", depends_on: "Through", dependency: "Dependency", depth: "Depth" }}
      />
    </>
  );
}

export function LineagePage({ argument }: { argument: string }) {
  const loaded = useRows<keyof Relation>({ sql: relations(useShown().relation), params: [argument] });
  const [first] = loaded.data ?? [];
  if (first?.oid === argument) return <RelationLineage key={argument} relation={first} known={loaded.data ?? []} />;
  return (
    <List
      title="Relations"
      tools={<InternalSwitch />}
      about="Choose one to see where its columns come from, and where they go."
      empty={noTables}
      value={loaded}
      columns={{ name: ["Name", (name, { oid }) => <a href={`#/lineage/${oid}`}>{name}</a>], oid: null, columns: null }}
    />
  );
}
