import { useMemo, useState } from "preact/hooks";
import { badge, code, number, progress, time } from "../components/cells";
import { Action } from "../components/form";
import { Tabs } from "../components/input";
import { Await, Card, Empty } from "../components/layout";
import { Plot } from "../components/plot";
import { Report } from "../components/report";
import { useRows } from "../hooks";
import { CreateButton } from "../object/create";
import { literal } from "../sql";
import { zone } from "../state";

// Queries of one project take its ID as $1.
const project = "(SELECT name FROM pgml.projects WHERE id = $1)";
const metric = (name: string) =>
  `(SELECT metrics -> '${name}' FROM pgml.deployed_models JOIN pgml.models USING (id) WHERE project_id = $1)`;
const rounded = (value: string) => `round((${value})::numeric, 3)`;

const projects = `SELECT p.id, p.name, p.task, d.algorithm, ${rounded("score")} AS score, deployed_at
  FROM pgml.projects p LEFT JOIN pgml.deployed_models d USING (name) LEFT JOIN pgml.models m ON m.id = d.id
  WHERE pgml.has_project_privilege(p.id, 'manage') ORDER BY p.name`;
const versions = `SELECT id, name, CASE WHEN deployed THEN 'active' END AS state, m.algorithm, ${rounded("score")} AS score, hyperparams, m.created_at
  FROM pgml.models m JOIN pgml.trained_models USING (id) WHERE project_id = $1 ORDER BY id DESC`;
const drift = `SELECT feature, CASE drifted WHEN true THEN 'drifted' WHEN false THEN 'ok' ELSE 'too few' END AS state, predictions,
  ${rounded("psi")} AS psi, ${rounded("ks")} AS ks FROM pgml.drift(${project}, $2) ORDER BY 4 DESC`;
const importance = `SELECT key AS feature, value AS share FROM jsonb_each(${metric("feature_importance")}) ORDER BY 2 DESC`;
const roc = `SELECT (p -> 0)::float8 AS x, max((p -> 1)::float8) AS y FROM jsonb_array_elements(${metric("roc_curve")}) p GROUP BY 1 ORDER BY 1`;
const loss = `SELECT x, y FROM jsonb_array_elements(${metric("learning_curve")}) WITH ORDINALITY p (y, x)`;
const accuracy = `SELECT extract(epoch FROM period) * 1000 AS x, sum(coalesce(accuracy, r2) * labelled) / sum(labelled) AS y
  FROM pgml.accuracy(${project}, $2::interval, $2::interval / 30) WHERE coalesce(accuracy, r2) IS NOT NULL GROUP BY 1 ORDER BY 1`;

interface CurveProps {
  title: string;
  axes: [x: string, y: string];
  sql: string;
  params: string[];
  empty: string;
}

function Curve({ title, axes: [xLabel, label], sql, params, empty }: CurveProps) {
  const loaded = useRows<"x" | "y">({ sql, params, mode: "catalog" });
  const data = useMemo(() => {
    const rows = loaded.data ?? [];
    return {
      zone: xLabel === "time" ? zone.value : undefined,
      x: rows.map(({ x }) => Number(x)),
      series: [{ label, values: rows.map(({ y }) => Number(y)) }],
    };
  }, [loaded.data, xLabel, label]);
  return (
    <Card title={title}>
      <Await value={loaded}>{(rows) => (rows.length ? <Plot data={data} label={title} xLabel={xLabel} /> : <Empty>{empty}</Empty>)}</Await>
    </Card>
  );
}

function Project({ id }: { id: string }) {
  const [span, setSpan] = useState("1 day");
  const none = "The deployed model has none.";
  return (
    <>
      <Report
        title="Versions"
        empty="The project has no models."
        sql={versions}
        params={[id]}
        columns={{
          name: "Project",
          id: "Model",
          state: ["State", badge],
          algorithm: "Algorithm",
          score: "Score",
          hyperparams: ["Hyperparameters", code],
          created_at: ["Created", time],
        }}
        actions={(model) => !model.state && <Action label="Deploy" sql={() => `SELECT pgml.deploy(${literal(model.id)}::bigint)`} />}
      />
      <div class="panels">
        <Curve title="ROC curve" axes={["false positive rate", "true positive rate"]} sql={roc} params={[id]} empty={none} />
        <Curve title="Learning curve" axes={["step", "training loss"]} sql={loss} params={[id]} empty={none} />
        <Curve
          title="Score in production"
          axes={["time", "accuracy or R²"]}
          sql={accuracy}
          params={[id, span]}
          empty="No prediction is labelled."
        />
      </div>
      <Report
        title="Drift"
        about="The deployed model's logged predictions against its baseline."
        empty="There is nothing to compare. pgml.log_prediction records predictions."
        tools={<Tabs label="Period" value={span} options={["1 hour", "1 day", "7 days", "30 days"]} onChange={setSpan} />}
        sql={drift}
        params={[id, span]}
        columns={{ feature: "Feature", state: ["State", badge], psi: "PSI", ks: "KS", predictions: ["Predictions", number] }}
      />
      <Report
        title="Feature importance"
        empty={none}
        sql={importance}
        params={[id]}
        columns={{ feature: "Feature", share: ["Share", progress] }}
      />
    </>
  );
}

function Projects() {
  return (
    <Report
      title="Projects"
      tools={<CreateButton kind="model" />}
      empty="You manage no project. A model learns to predict a column from the others."
      sql={projects}
      columns={{
        id: null,
        name: ["Name", (name, { id }) => <a href={`#/models/${id}`}>{name}</a>],
        task: "Task",
        algorithm: "Algorithm",
        score: "Score",
        deployed_at: ["Deployed", time],
      }}
    />
  );
}

export function ModelsPage({ argument }: { argument: string }) {
  const page = argument ? <Project key={argument} id={argument} /> : <Projects />;
  return (
    <Await value={useRows({ sql: "SELECT 1 FROM pg_extension WHERE extname = 'pgml'", mode: "catalog" })}>
      {(installed) =>
        installed.length ? (
          page
        ) : (
          <Card title="Projects" tools={<Action label="Install pgml" kind="primary" sql={() => "CREATE EXTENSION pgml"} />}>
            <Empty>Machine learning needs the extension pgml in this database.</Empty>
          </Card>
        )
      }
    </Await>
  );
}
