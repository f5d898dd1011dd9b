import { progress } from "../components/cells";
import { Scroll } from "../components/layout";
import { milliseconds, number } from "../format";

/** A node of EXPLAIN (FORMAT JSON). Its actual rows and times are averages over its loops. */
interface PlanNode {
  "Node Type": string;
  "Plan Rows": number;
  "Total Cost": number;
  "Actual Rows"?: number;
  "Actual Loops"?: number;
  "Actual Total Time"?: number;
  Plans?: PlanNode[];
  [property: string]: unknown;
}

interface Explained {
  Plan?: PlanNode;
  "Planning Time"?: number;
  "Execution Time"?: number;
}

interface Step {
  node: PlanNode;
  depth: number;
  /** Its time, or else its cost, with and without its children's. */
  total: number;
  own: number;
}

/** Lists a tree in preorder. The loops of parallel workers overlap in time. */
function flatten(node: PlanNode, depth = 0, workers = 1): Step[] {
  const time = node["Actual Total Time"];
  const total = time === undefined ? node["Total Cost"] : time * Math.max(1, (node["Actual Loops"] ?? 1) / workers);
  const children = (node.Plans ?? []).map((child) => flatten(child, depth + 1, workers + Number(node["Workers Launched"] ?? 0)));
  const own = Math.max(0, total - children.reduce((sum, steps) => sum + (steps[0]?.total ?? 0), 0));
  return [{ node, depth, total, own }, ...children.flat()];
}

const detailed = /Cond$|Filter$|Key$|^(Join Type|Index Name|Subplan Name|Sort Method|Workers Launched|Remote SQL|Not Pushed Down)$/;

function StepRow({ step: { node, depth, total, own }, sum }: { step: Step; sum: number }) {
  const [estimate, actual, loops = 1] = [node["Plan Rows"], node["Actual Rows"], node["Actual Loops"]];
  const factor = actual === undefined || !loops ? 1 : Math.max(actual, estimate) / Math.max(1, Math.min(actual, estimate));
  const subject = node["Relation Name"] ?? node["Function Name"] ?? node["CTE Name"];
  return (
    <tr>
      <td>
        <div class={depth ? "branch" : undefined} style={{ marginLeft: `${22 * depth}px` }}>
          <b>{node["Node Type"] === "ModifyTable" ? String(node.Operation) : node["Node Type"]}</b> {subject ? `on ${subject}` : ""}
          {Object.entries(node).map(
            ([key, value]) =>
              detailed.test(key) && (
                <p key={key} class="muted">
                  {key}: <code>{[value].flat().join(", ")}</code>
                </p>
              ),
          )}
        </div>
      </td>
      <td class="number">
        {factor >= 10 && <span class="badge warn">{number(Math.round(factor))}× off</span>} {number(estimate)}
      </td>
      {actual !== undefined && <td class="number">{loops ? `${number(actual)}${loops > 1 ? ` × ${number(loops)}` : ""}` : "never run"}</td>}
      <td class="number">{actual === undefined ? number(total) : milliseconds(total)}</td>
      <td>{progress(String(own / (sum || 1)))}</td>
    </tr>
  );
}

export function Plan({ json }: { json: string }) {
  const queries: Explained[] = JSON.parse(json);
  const steps = queries.flatMap((query) => (query.Plan ? flatten(query.Plan) : []));
  const sum = steps.reduce((total, step) => total + step.own, 0);
  const { "Planning Time": planning = 0, "Execution Time": running } = queries[0] ?? {};
  const measured = running !== undefined;
  return (
    <>
      <Scroll label="Plan">
        <table>
          <thead>
            <tr>
              <th>Operator</th>
              <th class="number">Estimated rows</th>
              {measured && <th class="number">Rows</th>}
              <th class="number">{measured ? "Time" : "Cost"}</th>
              <th>Own share</th>
            </tr>
          </thead>
          <tbody>
            {steps.map((step, i) => (
              <StepRow key={i} step={step} sum={sum} />
            ))}
          </tbody>
        </table>
      </Scroll>
      <div class="foot">
        {measured
          ? `Planned in ${milliseconds(planning)}, executed in ${milliseconds(running)}, and rolled back.`
          : "The statement was not executed."}
      </div>
    </>
  );
}
