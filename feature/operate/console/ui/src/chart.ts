// What pages need of the folder chart.
export { type ChartSpec, savedChart } from "./chart/spec";
export { suggestChart } from "./chart/suggest";
