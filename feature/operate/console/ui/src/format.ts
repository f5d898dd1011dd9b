const plain = new Intl.NumberFormat("en", { maximumFractionDigits: 2 });
const short = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });

export const number = (value: number) => (Math.abs(value) < 1 ? short : plain).format(value);
export const compact = (value: number) => short.format(value);
export const counted = (count: number, noun: string) => `${number(count)} ${noun}${count === 1 ? "" : "s"}`;

function scaled(value: number, smallest: string, steps: [factor: number, unit: string][]): string {
  let [amount, name] = [value, smallest];
  for (const [factor, unit] of steps) {
    if (amount < factor) break;
    [amount, name] = [amount / factor, unit];
  }
  return `${amount < 100 ? compact(amount) : number(Math.round(amount))} ${name}`;
}

export const bytes = (value: number) =>
  scaled(
    value,
    "B",
    ["kB", "MB", "GB", "TB"].map((unit) => [1024, unit]),
  );
export const milliseconds = (value: number) =>
  scaled(value, "ms", [
    [1000, "s"],
    [60, "min"],
    [60, "h"],
    [24, "d"],
  ]);
